"""Offers the engine's published ports on this machine's loopback, where that is not the engine's."""
