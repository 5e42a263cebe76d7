"""Reads and restores a Redis server's configuration, its ACL users and its function libraries."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass
from typing import Any

from sim.errors import Refused, SimError
from sim.servers.settings import Settings

_WORD = re.compile(r"\([^)]*\)|\S+")
"""A selector's rules are in parentheses and count as one word."""
_DEFAULT = "sanitize-payload"
"""Listed only for users that were changed at run time, although it applies to all others too."""


def in_order(rules: Iterable[str]) -> list[str]:
    """One user's ACL rules in a stable order: Redis lists single-command rules in a different order after each start.

    A category rule overrides earlier rules, so no rule is moved across one. A command's rule comes before those of its
    subcommands.
    """
    ordered: list[str] = []
    commands: list[str] = []
    for rule in rules:
        if rule == _DEFAULT:
            continue
        if rule[0] in "+-" and "@" not in rule:
            commands.append(rule)
        else:
            ordered += [*sorted(commands, key=_by_command), rule]
            commands = []
    return ordered + sorted(commands, key=_by_command)


def _by_command(rule: str) -> tuple[str, str, str]:
    command, _, subcommand = rule[1:].partition("|")
    return command, subcommand, rule


@dataclass(frozen=True, slots=True)
class RedisSettings:
    """``administer`` runs a command as the operator's user."""

    administer: Callable[..., Any]

    def read(self) -> Settings:
        reply = self.administer("CONFIG", "GET", "*")
        pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2], strict=True)
        found = {f"directive {name}": str(value) for name, value in pairs}
        for line in self.administer("ACL", "LIST"):
            _, name, *rules = _WORD.findall(str(line))
            found[f"user {name}"] = " ".join(in_order(rules))
        return found | self._libraries()

    def _libraries(self) -> dict[str, str]:
        try:
            reply = self.administer("FUNCTION", "LIST", "WITHCODE")
        except Refused as refusal:
            if refusal.code != "DISABLED":  # as before Redis 7
                raise
            return {}
        libraries = (dict(zip(one[::2], one[1::2], strict=True)) for one in reply)
        return {f"library {one['library_name']}": str(one["library_code"]) for one in libraries}

    def restore(self, fresh: Settings, names: Collection[str]) -> None:
        """Restores directives before users: the password directive also changes the operator's user."""
        for name in sorted(names):
            kind, _, rest = name.partition(" ")
            was = fresh.get(name)
            try:
                if kind == "user" and was is None:
                    self.administer("ACL", "DELUSER", rest)
                elif kind == "user":
                    self.administer("ACL", "SETUSER", rest, "reset", *_WORD.findall(str(was)))
                elif kind == "library":
                    self.administer("FUNCTION", *(("DELETE", rest) if was is None else ("LOAD", "REPLACE", was)))
                elif was is not None:
                    self.administer("CONFIG", "SET", rest, was)
            except SimError:
                continue  # the next comparison reports it as still different
