"""Names the server behind an application's error, if it lacks what that application asks of it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation
from sim.result import Result, Rule, Severity, Step
from sim.verdict import Status
from sim.verify.checks.rule_names import CLIENT_ERRORS
from sim.verify.checks.subjects import Subjects
from sim.verify.events.connections import ClientRefused

NOT_SET_UP = Rule(
    "server-not-set-up",
    Step.STARTS,
    Severity.ERROR,
    "A server lacks the account or the tables that its clients use",
    finds="An application fails before any fault, and its server lacks a database, table or column that it uses, or "
    "rejects its login and has no session of any other application.",
    reason="The server is Ready, and the errors appear in its clients. It creates its accounts and runs its init "
    "scripts only once, on an empty volume.",
    fix="Give the server and its clients the same user and database, and the password from the same Secret.",
)
_CREATE_SCHEMA = "Create it in an init script or a migration Job, or correct its name at the server or the client."


def judge_refused_clients(
    observations: Sequence[Observation], subjects: Subjects, known: Sequence[Result]
) -> Iterator[Result]:
    """Only explains the ``known`` errors, so it never changes a verdict."""
    errors = (result for result in known if result.status is Status.FAIL and result.severity.is_error)
    failing = {error.subject for error in errors if error.rule.name in CLIENT_ERRORS}
    by_server: dict[str, list[ClientRefused]] = defaultdict(list)
    for refusal in ClientRefused.all_in(observations):
        if refusal.client in failing and refusal.target in subjects.servers:
            by_server[refusal.target].append(refusal)
    for refusals in by_server.values():
        yield _not_set_up([refusal for refusal in refusals if refusal.is_login] or refusals, subjects)


def _not_set_up(refusals: Sequence[ClientRefused], subjects: Subjects) -> Result:
    first = refusals[0]
    words = {refusal.client: refusal.message.strip() for refusal in refusals}
    evidence = [f"{subjects.name(client)} gets: {message}" for client, message in words.items()]
    if first.set_up_with:
        evidence.append(f"its settings name {first.set_up_with}")
    if first.is_login:
        message = f"It rejects the login of {subjects.names(words)}, and sim saw no session of another application."
    else:
        message = f"It lacks a database, table or column that is used by {subjects.names(words)}."
    return NOT_SET_UP.failed(
        first.target,
        message,
        *evidence,
        place=subjects.place(first.target, *subjects.servers[first.target].container.path, "env"),
        fix=NOT_SET_UP.fix if first.is_login else _CREATE_SCHEMA,
        facts=Facts(clients=tuple(words), quotes=tuple(words.values())),
    )
