"""Finds what a repository deploys together: its units. Nothing after this knows of Helm, Argo CD or Flux."""
