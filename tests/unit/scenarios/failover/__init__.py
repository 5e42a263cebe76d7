"""The checks of the failover scenarios."""
