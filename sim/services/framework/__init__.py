"""The framework that all services share.

It provides settings, the broker link, requests, events with inbox and outbox, the database and health reports. A
service describes itself as a :class:`~sim.services.framework.service.Service`; this package runs it.
"""
