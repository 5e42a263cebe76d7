"""Tests the documented backups: each is restored into an empty server, and compared with what was written."""
