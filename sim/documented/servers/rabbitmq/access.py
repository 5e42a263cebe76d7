"""RabbitMQ's users: tests their permissions over AMQP, and changes them over the management API."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any
from urllib.parse import quote

from sim.errors import Refused, RigError, Unreachable
from sim.servers.answers import YES, AccessAnswer
from sim.servers.endpoint import EndpointLookup
from sim.servers.rabbitmq.messaging.amqp import AmqpLink, AmqpLogin, dial
from sim.servers.rabbitmq.permission_probes import BrokerAttempt, Patterns
from sim.servers.web import HttpAnswer, http_get, http_request

_TIMEOUT_S = 5.0
# The broker checks the right to publish first, then refuses a message with another user's ``user_id``: this tests the
# right without publishing anything.
_NOBODY = "sim-nobody"
_INVALID = "sim-probe"
"""For an argument that has to be a number: 406 where the user has the permission, 403 otherwise, and no change."""


class RabbitAccess:
    """Implements :class:`sim.servers.protocols.access_protocol.BrokerAccess`, using the first node that answers."""

    def __init__(self, nodes: tuple[str, ...], endpoint: EndpointLookup, administrator: tuple[str, str]) -> None:
        self._nodes = nodes
        self._endpoint = endpoint
        self._administrator = administrator

    def attempts(
        self, user: str, password: str, vhost: str, wanted: Sequence[BrokerAttempt]
    ) -> tuple[AccessAnswer, ...]:
        login = AmqpLogin(user, password, vhost)
        answers: list[AccessAnswer] = []
        link: AmqpLink | None = None
        deletable = self._deletable(user, vhost) if any(each.action == "delete-queue" for each in wanted) else None
        try:
            for attempt in wanted:
                try:
                    link = link or self._dial(login)
                except Refused as refusal:
                    return (_no(refusal),)  # one answer for all: this user may not even log in
                answers.append(_tried(link, attempt, is_risky=_would_delete(attempt, deletable)))
                if not link.renew(_TIMEOUT_S):  # a refusal closes the channel
                    link.abort()
                    link = None
        finally:
            if link is not None:
                link.close()
        return tuple(answers)

    def _deletable(self, user: str, vhost: str) -> Patterns | None:
        """None if the broker does not tell, as for a user of LDAP."""
        answer = self._http("GET", f"permissions/{quote(vhost, safe='')}/{quote(user, safe='')}", self._administrator)
        return Patterns(answer.json()["configure"], "", "") if answer.status == 200 else None

    def management(self, user: str, password: str, path: str) -> AccessAnswer:
        answer = self._http("GET", path, (user, password))
        return AccessAnswer(200 <= answer.status < 300, str(answer.status), answer.text[:120])

    def make_user(self, user: str, password: str, tags: tuple[str, ...] = ()) -> None:
        self._put(f"users/{quote(user, safe='')}", {"password": password, "tags": ",".join(tags)})

    def delete_user(self, user: str) -> None:
        self._delete(f"users/{quote(user, safe='')}")

    def tag(self, user: str, tags: tuple[str, ...]) -> None:
        where = f"users/{quote(user, safe='')}"
        answer = self._http("GET", where, self._administrator)
        self._done("GET", where, answer)
        known = answer.json()
        # PUT replaces the whole user: without them the password would be gone.
        kept = {name: known[name] for name in ("password_hash", "hashing_algorithm")}
        self._put(where, {**kept, "tags": ",".join(tags)})

    def permit(self, user: str, vhost: str, patterns: Patterns) -> None:
        body = {"configure": patterns.configure, "write": patterns.write, "read": patterns.read}
        self._put(f"permissions/{quote(vhost, safe='')}/{quote(user, safe='')}", body)

    def forbid(self, user: str, vhost: str) -> None:
        self._delete(f"permissions/{quote(vhost, safe='')}/{quote(user, safe='')}")

    def make_vhost(self, vhost: str) -> None:
        self._put(f"vhosts/{quote(vhost, safe='')}", {})

    def delete_vhost(self, vhost: str) -> None:
        self._delete(f"vhosts/{quote(vhost, safe='')}")

    def _dial(self, login: AmqpLogin) -> AmqpLink:
        last_error = Unreachable("This stack has no broker node.")
        for node in self._nodes:
            try:
                return dial(node, self._endpoint(node, "amqp"), login, _TIMEOUT_S)
            except Unreachable as error:
                last_error = error
        raise last_error

    def _put(self, path: str, body: dict[str, str]) -> None:
        self._done("PUT", path, self._http("PUT", path, self._administrator, body))

    def _delete(self, path: str) -> None:
        answer = self._http("DELETE", path, self._administrator)
        if answer.status != 404:  # already deleted
            self._done("DELETE", path, answer)

    def _done(self, method: str, path: str, answer: HttpAnswer) -> None:
        if not 200 <= answer.status < 300:
            raise Refused(
                f"The broker refused {method} {path} ({answer.status}).", str(answer.status), evidence=answer.text[:200]
            )

    def _http(self, method: str, path: str, auth: tuple[str, str], body: dict[str, str] | None = None) -> HttpAnswer:
        last_error = Unreachable("This stack has no broker node.")
        for node in self._nodes:
            try:
                endpoint = self._endpoint(node, "management")
                if method == "GET":
                    return http_get(endpoint, f"/api/{path}", auth=auth, timeout_s=_TIMEOUT_S)
                url = f"http://{endpoint}/api/{path}"
                return http_request(method, url, auth=auth, json_body=body, timeout_s=_TIMEOUT_S)
            except Unreachable as error:
                last_error = error
        raise last_error


def _would_delete(attempt: BrokerAttempt, patterns: Patterns | None) -> bool:
    try:
        return attempt.action == "delete-queue" and (patterns is None or attempt.allowed_by(patterns))
    except re.error:  # the broker's dialect is PCRE
        return True


def _tried(link: AmqpLink, attempt: BrokerAttempt, *, is_risky: bool) -> AccessAnswer:
    def declare_wrongly(channel: Any, done: Callable[[Any], None]) -> None:
        channel.queue_declare(attempt.resource, durable=True, arguments={"x-message-ttl": _INVALID}, callback=done)

    try:
        if is_risky:  # an idle queue is empty and unused, so it would be deleted; declaring needs the same permission
            link.ask(str(attempt), declare_wrongly, _TIMEOUT_S)
        elif attempt.action == "publish":
            link.publish_as(attempt.resource, _NOBODY, _TIMEOUT_S)
        else:
            link.ask(str(attempt), lambda channel, done: _start(channel, attempt, done), _TIMEOUT_S)
    except Refused as refusal:
        return _no(refusal)
    return YES


def _start(channel: Any, attempt: BrokerAttempt, done: Callable[[Any], None]) -> None:
    """Send the command of one attempt; ``done`` is called with the broker's answer."""
    match attempt.action:
        case "delete-queue":
            channel.queue_delete(attempt.resource, if_unused=True, if_empty=True, callback=done)
        case "declare-queue":
            channel.queue_declare(attempt.resource, durable=True, callback=done)
        case "redeclare-exchange":
            channel.exchange_declare(attempt.resource, "fanout", arguments={"alternate-exchange": 0}, callback=done)
        case "consume":
            # A real consumer would requeue a waiting message, which counts towards its delivery limit.
            channel.basic_consume(attempt.resource, _ignore, arguments={"x-priority": _INVALID}, callback=done)
        case "purge":
            channel.queue_purge(attempt.resource, callback=done)
        case "unbind":
            channel.queue_unbind(attempt.resource, attempt.exchange, "sim-probe", callback=done)
        case _:
            raise RigError(f"There is no AMQP command for the attempt {attempt.action!r}.")


def _ignore(*_: Any) -> None:
    """There are no deliveries."""


def _no(refusal: Refused) -> AccessAnswer:
    return AccessAnswer(accepted=False, code=refusal.code, message=refusal.evidence)
