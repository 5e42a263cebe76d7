"""Finds and reports the mistakes in a topology file."""
