"""Topologies and plans."""
