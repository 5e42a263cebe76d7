"""Step 1's rules beside those of the audit."""
