"""Judges a run's history, and has the checks that several groups of scenarios share."""
