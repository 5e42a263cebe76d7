"""Finds in a container's settings whom it connects to, and how."""
