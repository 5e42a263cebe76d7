"""Measures what processes outside a run take from it.

``sampler.py`` reads the kernel's counters, ``attribution.py`` says whose they are, and ``meter.py`` joins the two.
"""
