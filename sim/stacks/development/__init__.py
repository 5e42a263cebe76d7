"""Runs a developer's own program or image in place of a service."""
