"""Runs a plan in a container engine: a pod is a pause container and the server's container."""
