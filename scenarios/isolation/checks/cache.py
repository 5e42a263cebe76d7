"""Expected Redis permissions: each service may use only the keys with its own prefix (sections 8 and 10)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sim.documented.checks.facts import Inconclusive, exactly
from sim.documented.topology.plan.access import cache_commands, cache_users
from sim.scenario import Evidence
from sim.servers.redis.permission_probes import ADDED_ON_ALL, ON_ALL, ON_KEYS, CacheAttempt
from sim.topology.model import Topology
from sim.topology.names import cache_of

from .access import Access, AccessQuestion

DEFAULT = "default"
_EVERY_VERSION = (99,)  # higher than any Redis version, so that no command is left out
_PLANNED_RULES = frozenset(cache_commands(_EVERY_VERSION))
NOBODY = "nobody"
WITHOUT_LOGIN = (
    CacheAttempt("ping", ("PING",)),
    CacheAttempt("read a key", ("GET", "sim-probe")),
    CacheAttempt("list all keys", ("KEYS", "sim-probe-none")),
    CacheAttempt("read settings", ("CONFIG", "GET", "maxmemory")),
    CacheAttempt("list users", ("ACL", "LIST")),
)
"""Commands to try without a valid login."""
ADDED_COMMANDS = frozenset(attempt.name for attempt in ADDED_ON_ALL)
_ALLOWED_WITHOUT_KEYS = frozenset(
    {"acl|cat", "acl|genpass", "acl|whoami", "asking", "auth", "client|getname", "client|getredir", "client|id"}
    | {"client|info", "client|no-touch", "client|reply", "client|setinfo", "client|setname", "client|trackinginfo"}
    | {"command", "command|count", "command|docs", "command|getkeys", "command|getkeysandflags", "command|info"}
    | {"command|list", "discard", "echo", "exec", "hello", "lolwut", "multi", "ping", "punsubscribe", "quit"}
    | {"readonly", "readwrite", "reset", "script|exists", "script|load", "select", "sunsubscribe", "time"}
    | {"unsubscribe", "unwatch", "wait", "waitaof"}
)
"""Commands without keys that show and change nothing of other users or of the server's settings.

Client libraries need some of them. HELP subcommands are always allowed.
"""


def strangers(topology: Topology) -> tuple[str, ...]:
    """Every way to log in that must fail."""
    users = [user.name for user in cache_users(topology)]
    return (
        NOBODY,
        f"{DEFAULT} without a password",
        f"{DEFAULT} with a wrong password",
        *(f"{user} without a password" for user in users),
        *(f"{user} with another's password" for user in users),
    )


def prefixes(topology: Topology) -> tuple[str, ...]:
    """Each user's own prefix, and one that belongs to no user."""
    return (*(user.prefix for user in cache_users(topology)), "sim-probe:")


def expected_strangers(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    name = cache_of(evidence.topology).name
    return {
        AccessQuestion(who, attempt.name, "", name): Access.REFUSED
        for who in strangers(evidence.topology)
        for attempt in WITHOUT_LOGIN
    }


def expected_keys(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    topology = evidence.topology
    return {
        AccessQuestion(user.name, attempt.name, f"{prefix}*", cache_of(topology).name): (
            Access.LET_IN if prefix == user.prefix else Access.REFUSED
        )
        for user in cache_users(topology)
        for prefix in prefixes(topology)
        for attempt in ON_KEYS
    }


def expected_commands(evidence: Evidence) -> Mapping[AccessQuestion, Access]:
    """A service may use its own keys but no command for the whole server. PING shows that it can log in at all."""
    topology = evidence.topology
    return {
        AccessQuestion(user.name, attempt.name, "", cache_of(topology).name): access
        for user in cache_users(topology)
        for access, attempts in ((Access.LET_IN, WITHOUT_LOGIN[:1]), (Access.REFUSED, ON_ALL))
        for attempt in attempts
    }


def expected_commands_without_keys(evidence: Evidence) -> Mapping[str, Any]:
    return {cache_of(evidence.topology).name: [user.name for user in cache_users(evidence.topology)]}


def commands_without_keys_problem(observed: Any, documented: Any) -> str:
    """``observed``: user → command → whether it is allowed.

    Other users' keys, channels and scripts, and the server's settings, must be off limits.
    """
    lines = [exactly("users asked about")(sorted(observed), sorted(documented))]
    for name, commands in observed.items():
        others = sorted(
            c for c, may in commands.items() if may and c not in _ALLOWED_WITHOUT_KEYS and not c.endswith("|help")
        )
        if others:
            lines.append(f"{name} may run commands that key patterns do not restrict: {' '.join(others)}")
        if not commands.get("ping", True):
            lines.append(f"{name} may not even run ping")
    problem = "; ".join(line for line in lines if line)
    unasked = [name for name, commands in observed.items() if not commands]
    if unasked and not problem:
        return Inconclusive(f"the server listed no commands to check for {', '.join(unasked)}")
    return problem


def expected_users(evidence: Evidence) -> Mapping[str, Any]:
    services = {user.name: [f"~{user.prefix}*"] for user in cache_users(evidence.topology)}
    return {cache_of(evidence.topology).name: {**services, DEFAULT: ["~*"]}}


def users_problem(observed: Any, documented: Any) -> str:
    """Users and prefixes must match exactly; the rules may allow less than planned, but nothing more."""
    lines = [exactly("users")(sorted(observed), sorted(documented))]
    for name in sorted(observed.keys() & documented.keys()):
        user = observed[name]
        lines.append(exactly(f"keys of {name}")(user["keys"], documented[name]))
        lines.append(exactly(f"flags of {name}")(set(user["flags"]) & {"on", "off", "nopass"}, ["on"]))
        given = {rule for rule in user["commands"] if rule.startswith("+")} - _PLANNED_RULES
        lines.append(exactly(f"unplanned commands allowed for {name}")(sorted(given), []))
        if name != DEFAULT and "-@dangerous" not in user["commands"]:
            lines.append(f"{name} has no rule -@dangerous, only {' '.join(user['commands'])}")
        if user["passwords"] != 1:
            lines.append(f"{name} has {user['passwords']} passwords, planned 1")
    return "; ".join(line for line in lines if line)
