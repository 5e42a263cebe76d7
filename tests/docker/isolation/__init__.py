"""A stack's networks, and its NetworkPolicies in the kernel."""
