"""Dumps and restores databases and binary logs."""
