"""``sim up --watch``: what a changed file means for a stack, and the files that are copied into its pods."""
