"""Writes a plan as a Compose project, a Kustomize tree, or Prometheus' configuration."""
