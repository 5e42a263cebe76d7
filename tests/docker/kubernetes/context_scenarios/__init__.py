"""A folder for ``--scenarios``."""
