"""Both sides of the conditions between PASS, FAIL and UNKNOWN. ``nox -s mutations`` finds those that lack one."""
