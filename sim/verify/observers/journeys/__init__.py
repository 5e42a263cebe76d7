"""Sends the user's journeys through the application during each drill, and counts their writes afterwards.

``observer.py`` is the entry. ``settling.py`` counts after a fault. ``sim.load.journeys`` sends the requests.
"""
