"""How requests, replies and events travel over AMQP 0-9-1: the wire contract of every service.

A request is published to the direct exchange with the service's deployment name as routing key, ``type`` ``request``,
``message_id`` (the same id is never processed twice), ``correlation_id`` and ``reply_to`` (RabbitMQ's direct reply-to).
Headers: ``method``, ``path`` (below ``/api/<service>``, percent-encoded as received), ``query`` (raw), ``identity``
(JSON of :class:`~sim.services.contract.access.Identity`, absent for an anonymous caller), ``deadline`` (Unix
milliseconds after which the caller no longer waits), ``traceparent`` and, where the caller sent one, ``tracestate``
(W3C). The body is the unchanged HTTP body. ``message_id`` is 1 to 64 ASCII characters; ``app_id`` is the calling
deployment's name, which identifies external requests (the gateway's).

A reply goes to the default exchange, routing key ``reply_to``, ``type`` ``reply``, the same ``correlation_id``, header
``status`` (HTTP status) and optionally ``retry-after`` (seconds); content type ``application/json`` or
``application/problem+json``.

The reply goes out before the request is acknowledged, so a service that is killed in between gets it again, marked as
redelivered. A request that was processed then gets the same reply and is not processed again. A request that was
refused gets the same problem again, even if it could succeed by now: the caller already knows it as failed. A refusal
(4xx) of a request that changes anything is therefore recorded before it is sent. A caller may retry the same
``message_id`` in a new message, which is not a redelivery.

An event is persistent, ``type`` its name, ``message_id`` its id (a consumer processes it once), ``app_id`` the
publisher's deployment, headers ``traceparent``, ``tracestate`` and its attributes. Its body is its payload as JSON.
"""

from __future__ import annotations

from typing import Final

GATEWAY: Final = "api-gateway"
"""``app_id`` of external requests, for which internal routes are refused."""
REQUEST: Final = "request"
REPLY: Final = "reply"
DIRECT_REPLY_TO: Final = "amq.rabbitmq.reply-to"

METHOD: Final = "method"
PATH: Final = "path"
QUERY: Final = "query"
IDENTITY: Final = "identity"
DEADLINE: Final = "deadline"
TRACEPARENT: Final = "traceparent"
TRACESTATE: Final = "tracestate"
STATUS: Final = "status"
RETRY_AFTER: Final = "retry-after"

JSON: Final = "application/json"
PROBLEM_JSON: Final = "application/problem+json"
