"""The fixes: pure functions from a finding to the edits of objects."""
