"""Step 5: programs that run, although their server keeps rejecting their logins."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.facts import Facts
from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Details, Result, Rule, Severity, Step
from sim.verify.checks.subjects import Subjects, end_of_log, log_lines
from sim.verify.events.connections import LoginRejected

LOGIN_REJECTED = Rule(
    "login-rejected",
    Step.SURVIVES,
    Severity.ERROR,
    "A server keeps rejecting an application's logins",
    finds="Before any fault, a server rejects the logins of one pod at least three times, for 10 s or longer. It is a "
    "warning if that pod also has a session there.",
    reason="The pod is Ready and its rollout succeeds, but it does none of the work that needs this server.",
    fix="Give it the user and the password that the server was set up with, from the same Secret. If its variables "
    "have them already, remove the credentials that its code or image uses instead.",
)


def judge_logins(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    """Only failures: most servers do not tell enough to show that no login is rejected."""
    subjects = Subjects(inventory)
    for rejection in LoginRejected.all_in(observations):
        yield _rejected(rejection, subjects)


def _rejected(rejection: LoginRejected, subjects: Subjects) -> Result:
    program, server = rejection.target, subjects.name(rejection.server)
    details: Details = {"place": subjects.place(program), "aspect": server}
    evidence = [f"at least {rejection.count} failed logins in {rejection.during_s:.0f} s, from the pod {rejection.pod}"]
    evidence += log_lines(rejection.log)
    if rejection.doubt:
        message = f"{server} rejects its logins here, but {rejection.doubt}."
        return LOGIN_REJECTED.unknown(program, message, *evidence, **details)
    details["facts"] = Facts(referenced=rejection.server, quotes=end_of_log(rejection.log))
    message = f"{server} rejects its logins."
    if rejection.has_session:
        message = f"{server} rejects some of its logins, and has accepted others."
        details["severity"] = Severity.WARNING
    return LOGIN_REJECTED.failed(program, message, *evidence, **details)
