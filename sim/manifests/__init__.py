"""Kubernetes objects: reads them with Kustomize and Helm, and discovers, audits and compares them."""
