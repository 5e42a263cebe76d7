"""Sections 8 and 10: what each Redis user may access, and that clients without a password may access nothing."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from sim.checks import operations as ops
from sim.documented.checks.facts import Fact, ask
from sim.documented.topology.plan.access import CacheUser, cache_users
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.answers import AccessAnswer
from sim.servers.redis.permission_probes import ON_ALL, ON_KEYS
from sim.verdict import Verdict

from .attempts import control, new_name, new_password, record_attempts, with_expected_table
from .checks import cache as checks
from .checks.access import RESP, AccessCheck, controlled

_ACL = "Redis documentation: ACL"
_PROBE = ("GET", "sim-canary")


def canary(context: ScenarioContext) -> None:
    """The control: create a user, see it read a key, delete it, and see it refused."""
    access, name, password = context.servers.cache_access(), new_name(context, "canary"), new_password()

    @contextmanager
    def made() -> Iterator[None]:
        with context.undoing(f"the Redis user {name} is deleted", partial(access.delete_user, name)):
            access.set_user(name, "reset", "on", f">{password}", "~sim-canary", "+@all", "-@dangerous")
            yield

    def read() -> AccessAnswer:
        return access.attempts(name, password, (_PROBE,))[0]

    control(context, access.name, made, read)


def _password(context: ScenarioContext, user: CacheUser) -> str:
    return context.servers.secret(user.password_secret)


def strangers(context: ScenarioContext) -> None:
    """Try all logins that must fail."""
    access, known = context.servers.cache_access(), cache_users(context.topology)
    wrong = f"wrong-{context.rng.getrandbits(64):016x}"
    others = (*known[1:], *known[:1])
    logins: tuple[tuple[str | None, str | None], ...] = (
        (None, None),
        (checks.DEFAULT, ""),
        (checks.DEFAULT, wrong),
        *((user.name, "") for user in known),
        *((user.name, _password(context, other)) for user, other in zip(known, others, strict=True)),
    )
    sent = [operation.command for operation in checks.WITHOUT_LOGIN]
    asked = [(operation.name, "") for operation in checks.WITHOUT_LOGIN]
    for who, (name, password) in zip(checks.strangers(context.topology), logins, strict=True):
        record_attempts(context, who, access.name, asked, partial(access.attempts, name, password, sent))


def keys(context: ScenarioContext, users: tuple[CacheUser, ...]) -> None:
    """Try keys with every service's prefix as each of ``users``."""
    access = context.servers.cache_access()
    key = f"sim-probe-{context.rng.getrandbits(40):010x}"
    tried = [(operation, prefix) for prefix in checks.prefixes(context.topology) for operation in ON_KEYS]
    asked = [(operation.name, f"{prefix}*") for operation, prefix in tried]
    sent = [operation.on(f"{prefix}{key}") for operation, prefix in tried]
    for user in users:
        record_attempts(
            context, user.name, access.name, asked, partial(access.attempts, user.name, _password(context, user), sent)
        )


def commands(context: ScenarioContext, users: tuple[CacheUser, ...]) -> None:
    """Try every command that affects the whole server as each of ``users``."""
    access = context.servers.cache_access()
    operations = (checks.WITHOUT_LOGIN[0], *ON_ALL)
    for user in users:
        # Commands that need a key get one of the user's own, so that only the command can be the reason for a refusal.
        sent = [operation.on(f"{user.prefix}sim-probe") for operation in operations]
        attempts = partial(access.attempts, user.name, _password(context, user), sent)
        record_attempts(context, user.name, access.name, [(operation.name, "") for operation in operations], attempts)


def commands_without_keys(context: ScenarioContext, users: tuple[CacheUser, ...]) -> None:
    """Check which commands without key names, from the server's own command table, each of ``users`` may run."""
    access = context.servers.cache_access()
    ask(
        context,
        ops.COMMANDS_WITHOUT_KEYS,
        access.name,
        lambda: {u.name: access.commands_without_keys(u.name) for u in users},
    )


def users(context: ScenarioContext) -> None:
    """Record all Redis users."""
    access = context.servers.cache_access()
    ask(context, ops.USERS, access.name, access.users)


def _controlled(observe: Callable[[ScenarioContext], None]) -> Callable[[ScenarioContext], None]:
    def run(context: ScenarioContext) -> None:
        canary(context)
        observe(context)

    return run


def _as_everybody(
    observe: Callable[[ScenarioContext, tuple[CacheUser, ...]], None],
) -> Callable[[ScenarioContext], None]:
    return _controlled(lambda context: observe(context, cache_users(context.topology)))


def _scenario(
    name: str, claim: str, run: Callable[[ScenarioContext], None], judge: Callable[[Evidence], Verdict]
) -> Scenario:
    return Scenario(
        f"isolation/cache-{name}", claim, "10", ("redis",), with_expected_table(judge, run), judge, source=_ACL
    )


SCENARIOS = (
    _scenario(
        "strangers",
        "Redis refuses every client without the right password: anonymous ones, the user default, and services' users.",
        _controlled(strangers),
        AccessCheck(checks.expected_strangers, RESP, "every client without the right password is refused"),
    ),
    _scenario(
        "keys",
        "A service can read and write keys with its own prefix, also in scripts; all other keys are NOPERM.",
        _as_everybody(keys),
        AccessCheck(checks.expected_keys, RESP, "each service can use only its own keys"),
    ),
    _scenario(
        "commands",
        "No service can flush, inspect, configure or stop Redis: FLUSHALL, CONFIG, KEYS, ACL and DEBUG are refused.",
        _as_everybody(commands),
        AccessCheck(
            checks.expected_commands,
            RESP,
            "no service can run a server-wide command",
            added=checks.ADDED_COMMANDS,
        ),
    ),
    _scenario(
        "commands-without-keys",
        "Of the commands that key patterns do not restrict, a service can run only those that affect no other user.",
        _as_everybody(commands_without_keys),
        controlled(
            Fact(
                ops.COMMANDS_WITHOUT_KEYS,
                "10",
                checks.expected_commands_without_keys,
                checks.commands_without_keys_problem,
                "no user can bypass its key patterns",
            ),
            RESP,
        ),
    ),
    _scenario(
        "users",
        "The Redis users, their key prefixes and their commands are the planned ones, each user with one password.",
        _controlled(users),
        controlled(Fact(ops.USERS, "10", checks.expected_users, checks.users_problem, "users as planned"), RESP),
    ),
)
