"""Mutation tests of the code that decides between PASS, FAIL and UNKNOWN: ``nox -s mutations``."""
