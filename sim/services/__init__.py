"""The programs that run in this project's own containers: the alert sink, the gateway and the thirteen microservices.

Nothing here imports the rest of the project, because this package is copied into images. In reading order: ``contract``
is the public interface as data (routes, events, queues, environment variables, roles); ``framework`` is the framework
that all services share; then one package per service, with ``api.py`` (its routes and bodies, pure data),
``service.py`` (its behaviour) and ``migrations/``; and ``gateway``, the HTTP gateway.
"""
