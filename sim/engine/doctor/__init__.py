"""Checks whether this machine can run a stack, and installs an engine."""
