"""Claims about the rendered manifests that only a real Kubernetes control plane can decide."""
