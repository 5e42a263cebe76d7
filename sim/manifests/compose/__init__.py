"""Reads a Compose file: its services, and how their images are built."""
