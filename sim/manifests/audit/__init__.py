"""Finds mistakes in a folder of Kubernetes manifests that would cause failures in a cluster."""
