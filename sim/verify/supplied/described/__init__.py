"""The hosts outside for which the settings say what runs: a Compose service, any image, or canned HTTP answers.

``finding.py`` is the entry. sim knows nothing of such a server but its ports, and drills it through its clients.
"""
