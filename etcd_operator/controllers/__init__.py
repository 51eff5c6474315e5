"""One controller for each kind that users create. It connects observe, plan, act and status."""
