"""The commands that save and restore a stack's data."""
