"""Open-loop load generators, and the samples that they take. ``locustfile.py`` is for the ``locust`` command."""
