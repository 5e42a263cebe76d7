"""Generates the pages of the manual that follow from the code. ``nox -s docs`` writes them."""
