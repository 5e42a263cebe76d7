"""Reads a project's ``sim.toml``, and describes its keys."""
