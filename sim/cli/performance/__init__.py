"""The commands that send load, compare builds and predict capacity."""
