"""Where a stack runs: containers, a Compose project, Kubernetes, or models in memory."""
