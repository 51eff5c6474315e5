"""What all controllers need: watches, leader election, workers, the reconcile loop, events, metrics and logs."""
