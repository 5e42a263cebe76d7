"""The commands that start, inspect, disturb and remove a stack."""
