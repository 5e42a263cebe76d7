"""A stack's subnet, its ports on loopback, and the enforcement and probing of its policies."""
