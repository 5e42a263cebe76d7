"""Access control of the in-memory Redis: its users and what their rules allow."""

from __future__ import annotations

import fnmatch
from collections.abc import Mapping, Sequence

from sim.errors import Refused
from sim.servers.answers import YES, AccessAnswer
from sim.servers.redis.permission_probes import ON_ALL, CacheAcl
from tests.memory.servers.processes import FakeProcesses
from tests.memory.servers.redis.fake import FakeRedisState, FakeRedisUser

_DEFAULT = "default"
_SAFE = frozenset({"SCAN", "RANDOMKEY", "DBSIZE", "CLUSTER", "PUBSUB", "PUBLISH", "SCRIPT", "MEMORY", "EVAL"})
"""Commands on the whole server that are not in the categories @dangerous and @admin."""
_ON_ALL = frozenset(attempt.command[0] for attempt in ON_ALL) - {"EVAL"}
_DANGEROUS = _ON_ALL - _SAFE
_CATEGORIES: Mapping[str, frozenset[str]] = {
    "@dangerous": _DANGEROUS,
    "@admin": _DANGEROUS,
    "@scripting": frozenset({"EVAL", "SCRIPT"}),
}
_OWN = ("PING", "HELLO", "SELECT", "MULTI", "EXEC")


class FakeCacheAccess:
    """Implements :class:`sim.servers.protocols.access_protocol.CacheAccess`."""

    def __init__(self, name: str, state: FakeRedisState, processes: FakeProcesses) -> None:
        self.name = name
        self._state = state
        self._processes = processes

    def attempts(
        self, user: str | None, password: str | None, commands: Sequence[tuple[str, ...]]
    ) -> tuple[AccessAnswer, ...]:
        known = self._known()
        found = known.get(user or _DEFAULT)
        if password is None and "nopass" not in known[_DEFAULT].flags:
            return tuple(
                AccessAnswer(accepted=False, code="NOAUTH", message="Authentication required.") for _ in commands
            )
        if found is None or ("nopass" not in found.flags and password is not None and password not in found.passwords):
            return (AccessAnswer(accepted=False, code="WRONGPASS", message="invalid username-password pair"),)
        return tuple(_tried(found, command) for command in commands)

    def users(self) -> Mapping[str, CacheAcl]:
        return {
            name: CacheAcl(user.flags, user.keys, user.commands, 0 if "nopass" in user.flags else len(user.passwords))
            for name, user in self._known().items()
        }

    def commands_without_keys(self, user: str) -> Mapping[str, bool]:
        found = self._known()[user]
        return {word.lower(): _may_run(found, word) for word in (*_OWN, *sorted(_ON_ALL - {"PUBLISH"}))}

    def set_user(self, user: str, *rules: str) -> None:
        known = self._known()
        if user == _DEFAULT:
            self._set_default(rules)
        else:
            self._state.users[user] = known.get(user, FakeRedisUser.new()).after(rules)

    def delete_user(self, user: str) -> None:
        self._known()
        self._state.users.pop(user, None)

    def rules(self, user: str) -> tuple[str, ...]:
        known = self._known().get(user)
        if known is None:
            raise Refused(f"{self.name} has no user {user}.", "NOUSER")
        passwords = (f">{password}" for password in sorted(known.passwords))
        return ("reset", *sorted(known.flags), *passwords, *sorted(known.keys), *known.commands)

    def _known(self) -> Mapping[str, FakeRedisUser]:
        self._processes.require(self.name)
        return {_DEFAULT: self._default(), **self._state.users}

    def _default(self) -> FakeRedisUser:
        state = self._state
        open_to_all = state.any_password or state.password is None
        flags = frozenset({"on", "nopass"} if open_to_all else {"on"})
        return FakeRedisUser(flags, frozenset({state.password or ""}), frozenset({"~*"}), ("+@all",))

    def _set_default(self, rules: Sequence[str]) -> None:
        """The password comes from the configuration; only whether one is required is modelled."""
        after = self._default().after(rules)
        self._state.any_password = "nopass" in after.flags


def _tried(user: FakeRedisUser, command: tuple[str, ...]) -> AccessAnswer:
    word = command[0]
    if not _may_run(user, word):
        return AccessAnswer(
            accepted=False, code="NOPERM", message=f"no permissions to run the '{word.lower()}' command"
        )
    if word == "PUBLISH" and "allchannels" not in user.flags:
        return AccessAnswer(accepted=False, code="NOPERM", message="no permissions to access one of the channels")
    if word == "EVAL" and "'SCAN'" in command[1] and not _may_run(user, "SCAN"):
        return AccessAnswer(
            accepted=False, code="NOPERM", message="The user executing the script can't run this command"
        )
    keys = _keys_of(command)
    patterns = [pattern.removeprefix("~") for pattern in user.keys]
    if any(not any(fnmatch.fnmatchcase(key, pattern) for pattern in patterns) for key in keys):
        return AccessAnswer(accepted=False, code="NOPERM", message="no permissions to access one of the keys")
    if word in _ON_ALL and "SIM-PROBE" in command:
        return AccessAnswer(accepted=False, code="ERR", message="syntax error")
    return YES


def _may_run(user: FakeRedisUser, word: str) -> bool:
    allowed = False
    for rule in user.commands:
        about = rule[1:]
        if about == "@all" or word in _CATEGORIES.get(about, frozenset({about.upper()})):
            allowed = rule.startswith("+")
    return allowed


def _keys_of(command: tuple[str, ...]) -> tuple[str, ...]:
    word = command[0]
    if word in _ON_ALL or word == "PING":
        return ()
    if word == "EVAL":
        named = command[3 : 3 + int(command[2])]
        quoted = command[1].partition("'GET', '")[2].partition("'")[0]
        return (*named, *([quoted] if quoted else []))
    return command[1:2]
