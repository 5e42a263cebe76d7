"""Collects evidence about failed requests: their traces and log lines, and the alerts and panels at that time."""
