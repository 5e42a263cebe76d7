"""The failover scenarios in memory."""
