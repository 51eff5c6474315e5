"""What the operator and the backup agent in its Pods must agree on. It imports nothing else of the operator."""
