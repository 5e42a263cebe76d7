"""``--fix``: from findings to a patch, and its proof on a copy. ``rules/table.py`` has the fixes."""
