"""The real operators that sim installs on its own cluster: a record for each, listed in ``table.py``."""
