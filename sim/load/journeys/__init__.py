"""Sends a journey's requests and counts its writes, on a user's manifests and on the documented platform alike.

``site.py`` is what each of the two provides. ``trial.py`` tries a journey before any fault.
"""
