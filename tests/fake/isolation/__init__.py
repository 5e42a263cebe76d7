"""The isolation scenarios in memory."""
