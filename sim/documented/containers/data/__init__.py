"""Resets, saves and restores the data of a stack."""
