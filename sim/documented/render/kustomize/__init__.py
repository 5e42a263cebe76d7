"""Renders the topology as a Kustomize tree (section 4): a base, an overlay per environment, and supporting objects."""
