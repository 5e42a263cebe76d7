"""Stacks of the documented platform: their start, faults and runs."""
