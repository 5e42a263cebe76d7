"""Kubernetes through its API, and a cluster of real nodes on this machine; see ``sim docs kubernetes``."""
