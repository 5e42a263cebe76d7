"""``sim verify`` on the command line. ``command.py`` has its stages, and ``options.py`` what the user asked for."""
