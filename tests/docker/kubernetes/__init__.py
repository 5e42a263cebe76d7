"""sim's own cluster, its operators, and ``--context``."""
