"""Kubernetes objects: read, audit, diff and render them."""
