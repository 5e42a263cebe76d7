"""Observes recognised servers: their data, settings and replicas."""
