"""Reads the state of a cluster, its objects and its containers."""
