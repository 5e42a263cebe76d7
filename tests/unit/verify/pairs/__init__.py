"""Hanging applications, faults in pairs, and a kill in the middle of a write."""
