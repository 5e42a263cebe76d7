"""Writes a report for the terminal, as a page, or for another program."""
