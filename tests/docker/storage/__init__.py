"""Data through backups, resets, reboots and the loss of nodes."""
