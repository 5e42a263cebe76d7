"""Simulated shoppers, and writers for the documented servers."""
