"""The six steps, one file each, and the table that runs them."""
