"""The checks of the throughput scenarios."""
