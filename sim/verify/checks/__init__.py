"""From manifests and history to results. No check touches a cluster."""
