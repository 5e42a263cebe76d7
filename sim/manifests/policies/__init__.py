"""Reads NetworkPolicies, and the pods and namespaces that they select, from manifests."""
