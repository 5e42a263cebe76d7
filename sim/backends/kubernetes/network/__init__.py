"""Stands in for the network plug-in, kube-proxy and the cluster's DNS server."""
