"""What NetworkPolicies allow, and the nftables rules that enforce it."""
