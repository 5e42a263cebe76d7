"""Redis ACL users: tests what each may do, and changes their rights as the default user, which is the operator's."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, cast

from sim.documented.servers.redis.command_table import keyless
from sim.errors import Refused, RigError
from sim.servers.answers import YES, AccessAnswer
from sim.servers.endpoint import Endpoint
from sim.servers.redis.client import client_of, map_driver_errors
from sim.servers.redis.permission_probes import CacheAcl

SCRIPT_ERROR = "SCRIPTERR"
"""A script failed for a reason that sim does not know: no evidence of access, nor of a denial."""
_ONE_TOO_MANY = "without any password configured"


class RedisAccess:
    """Implements :class:`sim.servers.protocols.access_protocol.CacheAccess`."""

    def __init__(self, name: str, endpoint: Callable[[], Endpoint], *, password: str) -> None:
        self.name = name
        self._endpoint = endpoint
        self._password = password

    def attempts(
        self, user: str | None, password: str | None, commands: Sequence[tuple[str, ...]]
    ) -> tuple[AccessAnswer, ...]:
        answers: list[AccessAnswer] = []
        with client_of(self._endpoint(), password, user) as client:
            for command in commands:
                try:
                    with map_driver_errors(self.name):
                        client.execute_command(*command)
                    answers.append(YES)
                except Refused as refusal:
                    answers.append(
                        AccessAnswer(accepted=False, code=_code_for(command, refusal), message=refusal.evidence)
                    )
                    if refusal.code == "WRONGPASS":
                        return tuple(answers)
        return tuple(answers)

    def users(self) -> Mapping[str, CacheAcl]:
        return {name: self._user(name) for name in self.administer("ACL", "USERS")}

    def commands_without_keys(self, user: str) -> Mapping[str, bool]:
        with map_driver_errors(self.name), client_of(self._endpoint(), self._password) as client:
            client.set_response_callback("COMMAND", lambda table, **_: table)
            found = keyless(client.execute_command("COMMAND"))
            pipe = client.pipeline(transaction=False)
            for arguments in found.values():
                pipe.execute_command("ACL", "DRYRUN", user, *arguments)
            answers = pipe.execute(raise_on_error=False)
        errors = [answer for answer in answers if isinstance(answer, Exception)]
        if errors or not found:
            raise RigError(
                f"{self.name} does not report which commands {user} may run.",
                evidence=str(errors[0]) if errors else "its command table says nothing of keys, as before Redis 7",
            )
        return {name: answer == "OK" for name, answer in zip(found, answers, strict=True)}

    def set_user(self, user: str, *rules: str) -> None:
        self.administer("ACL", "SETUSER", user, *rules)

    def delete_user(self, user: str) -> None:
        self.administer("ACL", "DELUSER", user)

    def rules(self, user: str) -> tuple[str, ...]:
        for line in cast("list[str]", self.administer("ACL", "LIST")):
            word, name, *rules = line.split()
            if word == "user" and name == user:
                return ("reset", *rules)
        raise Refused(f"{self.name} has no user {user}.", "NOUSER")

    def _user(self, name: str) -> CacheAcl:
        reply = self.administer("ACL", "GETUSER", name)
        # RESP 2 returns a flat list of names and values; the client converts the replies it knows to a dictionary.
        fields = reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))
        keys, channels = _words(fields.get("keys", "")), _words(fields.get("channels", ""))
        return CacheAcl(
            flags=frozenset(_words(fields["flags"])) - {"allkeys", "allchannels", "allcommands"},
            keys=frozenset(key if key.startswith(("~", "%")) else f"~{key}" for key in keys),
            commands=tuple(_words(fields["commands"])),
            passwords=len(fields["passwords"]),
            extra={"channels": " ".join(channels)} if channels else {},
        )

    def administer(self, *command: str) -> Any:
        """Run ``command`` as the default user, without AUTH if that user has no password: Redis would reject it."""
        try:
            return self._run(self._password, command)
        except Refused as refusal:
            if _ONE_TOO_MANY not in refusal.evidence:
                raise
        return self._run(None, command)

    def _run(self, password: str | None, command: tuple[str, ...]) -> Any:
        with map_driver_errors(self.name), client_of(self._endpoint(), password) as client:
            return client.execute_command(*command)


def _code_for(command: tuple[str, ...], refusal: Refused) -> str:
    """A plain ERR shows that a command passed the permission check, except for a script.

    Redis reports a denial inside a script as ERR too, in words that change between versions.
    """
    return SCRIPT_ERROR if command[0] == "EVAL" and refusal.code == "ERR" else refusal.code


def _words(value: Any) -> list[str]:
    return value.split() if isinstance(value, str) else [str(word) for word in value]
