"""Kubernetes NetworkPolicy: read manifests, decide what they allow, and generate the nftables rules to enforce it."""
