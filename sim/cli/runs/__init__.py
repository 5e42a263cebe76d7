"""The commands that list, run and judge scenarios."""
