"""Sends the user's journeys through the application during each drill, and counts their writes afterwards.

``observer.py`` is the entry. ``trial.py`` tries a journey before any fault, and ``settling.py`` counts after one.
"""
