"""The checks of step 5."""
