"""Prints, wraps, shows progress and asks at a terminal."""
