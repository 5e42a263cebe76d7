"""Subnets and ports on loopback."""
