"""Enters the network namespaces of a stack's pods, to enforce and probe policies."""
