"""What is done to a running stack: faults, load, seed data, backups, and collecting evidence on failed requests."""
