"""Random disasters on a real Kubernetes, handled as on-call would. See docs/drill.md."""
