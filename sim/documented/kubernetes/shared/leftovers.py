"""A scenario's undo as data in the Lease, so that the next run can apply what a killed one could not."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from pydantic import ValidationError, validate_call
from pydantic_core import to_jsonable_python

from sim.cluster.resources import Object
from sim.errors import RigError
from sim.servers.protocol import Servers
from sim.stacks.effects import Effect

_CLIENTS: Mapping[str, Callable[[Servers, str], object]] = {
    "MySqlServer": lambda servers, name: servers.sql(name),
    "MySqlAccess": lambda servers, name: servers.sql_access(name),
    "RabbitCluster": lambda servers, _: servers.broker(),
    "RabbitAccess": lambda servers, _: servers.broker_access(),
    "RedisServer": lambda servers, _: servers.cache(),
    "RedisAccess": lambda servers, _: servers.cache_access(),
    "S3Server": lambda servers, _: servers.object_store(),
    "S3Access": lambda servers, _: servers.store_access(),
}
_REMOVALS: Mapping[str, int] = {
    "MySqlServer.drop_account": 0,
    "MySqlAccess.drop_account": 0,
    "MySqlAccess.drop_schema": 0,
    "RabbitCluster.delete_queue": 0,
    "RabbitCluster.take_marked": 1,
    "RabbitAccess.delete_user": 0,
    "RabbitAccess.delete_vhost": 0,
    "RedisServer.delete": 0,
    "RedisAccess.delete_user": 0,
    "S3Server.delete": 1,
    "S3Access.remove_bucket": 0,
}
"""Each with the place of the argument that names what is removed."""
_RESTORATIONS = frozenset(
    {"MySqlAccess.revoke", "RabbitAccess.permit", "RabbitAccess.forbid", "RabbitAccess.tag"}
    | {"RedisAccess.set_user", "S3Access.set_policy"}
)
_TEST_NAME = re.compile(r"sim-probe|(?:sim[-_.:/][\w.:/-]*?|canary_)[0-9a-f]{10}[\w.-]*")
_PASSWORD_OF = "#password of "  # noqa: S105 - it stands in the place of one


def as_leftover(what: str, undo: Callable[[], object], secrets: Mapping[str, str]) -> Object:
    """An undo that is not a known call of a server's client is only described, for the user."""
    method = undo.func if isinstance(undo, partial) else undo
    client = getattr(method, "__self__", None)
    call = f"{type(client).__name__}.{getattr(method, '__name__', '')}"
    if not isinstance(undo, partial) or (call not in _REMOVALS and call not in _RESTORATIONS):
        return {"what": what}
    named = {digest: name for name, digest in _digests(secrets).items()}
    arguments = [named.get(arg, arg) if isinstance(arg, str) else arg for arg in undo.args]
    server = getattr(client, "name", "")
    return {
        "what": what,
        "call": call,
        "server": server,
        **to_jsonable_python({"args": arguments, "kwargs": undo.keywords}),
    }


def effect_of(leftover: Object) -> Effect:
    """Whoever may write a Lease must not be able to have a run change accounts: only test names count as sim's."""
    place = _REMOVALS.get(leftover.get("call", ""))
    arguments = leftover.get("args", ())
    is_sims = place is not None and place < len(arguments) and _TEST_NAME.fullmatch(str(arguments[place]))
    return Effect.ADDS_TEST_DATA if is_sims else Effect.CHANGES_USER_DATA


def apply_leftover(leftover: Object, servers: Servers, secrets: Mapping[str, str]) -> None:
    """Undoes a change on a server. Raises SimError."""
    call = leftover.get("call", "")
    if call not in _REMOVALS and call not in _RESTORATIONS:
        raise RigError("sim cannot repeat that undo.")
    kind, _, method = call.partition(".")
    digests = _digests(secrets)
    try:
        undo: Any = getattr(_CLIENTS[kind](servers, leftover["server"]), method)
        arguments = [digests.get(arg, arg) if isinstance(arg, str) else arg for arg in leftover["args"]]
        validate_call(undo)(*arguments, **leftover["kwargs"])
    except (KeyError, ValidationError) as error:
        raise RigError("It does not fit the servers of this run.", evidence=str(error)[:200]) from error


def _digests(secrets: Mapping[str, str]) -> dict[str, str]:
    """Redis' ACL rules have a password's SHA-256. A Lease has more readers than a Secret, so it gets the name."""
    return {f"{_PASSWORD_OF}{name}": f"#{hashlib.sha256(text.encode()).hexdigest()}" for name, text in secrets.items()}
