"""Random faults from a seed, one after another."""
