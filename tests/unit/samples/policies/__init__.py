"""NetworkPolicies and their tables."""
