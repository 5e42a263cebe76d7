"""Traces each failure to its cause: the thing that the user edits."""
