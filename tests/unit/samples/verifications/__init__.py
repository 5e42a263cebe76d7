"""Inputs and results of ``sim verify``."""
