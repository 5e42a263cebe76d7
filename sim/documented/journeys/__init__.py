"""Journeys on the documented platform: which there are, where their URLs lead, and how they reach a stack.

``declared.py`` lists them, and ``site.py`` opens a session. ``sim.load.journeys`` sends and counts their writes.
"""
