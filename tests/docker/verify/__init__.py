"""``sim verify`` on sim's own cluster, or with ``--deploy``."""
