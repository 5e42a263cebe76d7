"""Small helpers that know nothing of the platform: text, pipes, waits, and the removal of secrets."""
