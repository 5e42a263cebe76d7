"""Database backups, and point-in-time recovery from their binary logs."""
