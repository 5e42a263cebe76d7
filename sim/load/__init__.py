"""Keeps the released path of the Locust file. The load generators are in :mod:`sim.actions.load`."""
