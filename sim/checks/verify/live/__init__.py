"""Judges the history of the steps of ``sim verify`` that run on a cluster. Pure."""
