"""A load at a rising rate, in ``sim verify`` and ``sim run``: its stages, the rate that held, and what gave out."""
