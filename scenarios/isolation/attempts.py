"""Records access attempts on servers, and runs the controls that prove a probe can see both allowed and refused.

A control grants access that should not exist, sees a request succeed, revokes it, and sees the request refused. The
access is revoked even after an error.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager

from sim.checks import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.scenario import Evidence, ScenarioContext
from sim.servers.answers import AccessAnswer
from sim.verdict import Verdict

from .checks.access import AccessCheck

_SILENT = ""
_MESSAGE = 160


def with_expected_table(
    judge: Callable[[Evidence], Verdict], run: Callable[[ScenarioContext], None]
) -> Callable[[ScenarioContext], None]:
    """``run``, with the expected access table recorded first if ``judge`` has one, so that a report shows both."""
    if not isinstance(judge, AccessCheck):
        return run
    check = judge

    def with_table(context: ScenarioContext) -> None:
        tables: dict[tuple[str, str], list[tuple[str, str, str]]] = {}
        evidence = Evidence((), context.topology, context.plan.environment, {})
        for asked, access in check.expected(evidence).items():
            tables.setdefault((asked.actor, asked.server), []).append((asked.action, asked.resource, access))
        codes = {"let_in": sorted(check.codes.let_in), "refused": sorted(check.codes.refused)}
        for (actor, server), table in tables.items():
            context.record(ops.DOCUMENTED, server, Outcome.OK, actor=actor, table=table, **codes)
        run(context)

    return with_table


def record_attempts(
    context: ScenarioContext,
    actor: str,
    server: str,
    asked: Sequence[tuple[str, str]],
    ask: Callable[[], Iterable[AccessAnswer]],
) -> bool:
    """Record the answers to the requests in ``asked`` (action, resource). A single answer applies to all of them.

    Returns False if the server did not answer, which is recorded for every request.
    """
    try:
        answers = tuple(ask())
    except SimError as error:
        silent = {"code": _SILENT, "message": str(error)[:_MESSAGE]}
        for action, resource in asked:
            context.record(
                ops.ATTEMPT, server, Outcome.INDETERMINATE, actor=actor, action=action, resource=resource, **silent
            )
        return False
    if len(answers) == 1:
        answers *= len(asked)
    for (action, resource), answer in zip(asked, answers, strict=True):
        context.record(
            ops.ATTEMPT,
            server,
            Outcome.OK if answer.accepted else Outcome.FAILED,
            actor=actor,
            action=action,
            resource=resource,
            code=answer.code,
            message=answer.message[:_MESSAGE],
        )
    return True


def one(ask: Callable[[], AccessAnswer]) -> Callable[[], tuple[AccessAnswer]]:
    """Wrap a single request for :func:`record_attempts`."""
    return lambda: (ask(),)


def control(
    context: ScenarioContext,
    server: str,
    opened: Callable[[], AbstractContextManager[None]],
    ask: Callable[[], AccessAnswer],
) -> bool:
    """Send a request while the access from ``opened`` exists, and again afterwards.

    False if the server did not answer.
    """
    answers: dict[str, AccessAnswer] = {}
    try:
        with opened():
            answers["open"] = ask()
        answers["closed"] = ask()
    except SimError as error:
        context.record(ops.CANARY, server, Outcome.INDETERMINATE, phase="attempt", code=_SILENT, message=str(error))
        return False
    for phase, answer in answers.items():
        outcome = Outcome.OK if answer.accepted else Outcome.FAILED
        context.record(ops.CANARY, server, outcome, phase=phase, code=answer.code)
    return True


def new_password() -> str:
    """A password for an account that exists only during a control."""
    return secrets.token_urlsafe(24)


def new_name(context: ScenarioContext, kind: str) -> str:
    """``sim-canary-…``: the name tells where an object comes from, should one be left behind."""
    return f"sim-{kind}-{context.rng.getrandbits(40):010x}"
