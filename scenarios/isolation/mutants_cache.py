"""Mutants that extend the ACL rules of Redis users."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from sim.documented.topology.plan.access import CacheUser, cache_users
from sim.errors import Refused, Unreachable
from sim.scenario import ScenarioContext
from sim.servers.redis.permission_probes import ON_ALL

from . import cache
from .attempts import new_name, new_password
from .checks.cache import DEFAULT
from .mutant import Mutant, Probes

_KEYS, _COMMANDS, _STRANGERS = "isolation/cache-keys", "isolation/cache-commands", "isolation/cache-strangers"

_REFUSED_ANYWAY = frozenset({"DEBUG", "EVAL", "PUBLISH"})
"""These are also refused for other reasons: by a server setting, by the script's content, by the channel rule."""


def mutants(context: ScenarioContext) -> Iterator[Mutant]:
    users = cache_users(context.topology)
    for user, other in zip(users, (*users[1:], *users[:1]), strict=True):
        keys: Probes = {_KEYS: partial(cache.keys, users=(user,))}
        commands: Probes = {_COMMANDS: partial(cache.commands, users=(user,))}
        yield _with_rule(context, user.name, "~*", "widen a prefix", keys)
        yield _with_rule(context, user.name, f"~{other.prefix}*", "widen a prefix", keys)
        for word in dict.fromkeys(
            operation.command[0].lower() for operation in ON_ALL if operation.command[0] not in _REFUSED_ANYWAY
        ):
            yield _with_rule(context, user.name, f"+{word}", "allow a command", commands)
        yield _with_rule(context, user.name, "allchannels", "open the channels", commands)
        yield _with_rule(context, user.name, "+@all", "allow a category", commands)
        yield _with_rule(context, user.name, "nopass", "ask for no password", {_STRANGERS: cache.strangers})
    yield _with_rule(context, DEFAULT, "nopass", "ask for no password", {_STRANGERS: cache.strangers})
    yield _stranger(context, users[0])


def _with_rule(context: ScenarioContext, user: str, rule: str, operator: str, probes: Probes) -> Mutant:
    access = context.servers.cache_access()
    try:
        found, obstacle = access.rules(user), ""
    except (Refused, Unreachable) as error:
        found, obstacle = (), str(error)
    loosen, undo = partial(access.set_user, user, rule), partial(access.set_user, user, *found)
    return Mutant(f"cache: {user} {rule}", operator, access.name, loosen, undo, probes, obstacle)


def _stranger(context: ScenarioContext, like: CacheUser) -> Mutant:
    access, name = context.servers.cache_access(), new_name(context, "stranger")
    return Mutant(
        "cache: a user nobody planned",
        "make a user",
        access.name,
        partial(access.set_user, name, "reset", "on", f">{new_password()}", f"~{like.prefix}*", "+@all"),
        partial(access.delete_user, name),
        {"isolation/cache-users": cache.users},
    )
