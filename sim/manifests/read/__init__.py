"""Kubernetes manifests as kubectl would apply them: their objects, and values derived from several objects."""
