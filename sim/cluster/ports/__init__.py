"""Ports on loopback for the Services of type LoadBalancer and NodePort."""
