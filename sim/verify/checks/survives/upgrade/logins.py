"""Whether a server accepts its clients' accounts after the upgrade."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.not_checked import NotChecked
from sim.result import Details, Result, Severity, measured
from sim.verify.checks.outcome import not_checked
from sim.verify.checks.predicted import upgrade as predicted
from sim.verify.checks.subjects import Subjects
from sim.verify.events import operations as ops
from sim.verify.events.upgrade import LoginAttempt

BREAKS_LOGIN = measured(predicted.BREAKS_LOGIN)


def judge_logins(logins: Sequence[LoginAttempt], subjects: Subjects) -> Iterator[Result]:
    """The result of one server's logins, if any were tried after the upgrade."""
    after = [login for login in logins if login.phase == ops.AFTER]
    if after:
        subject = after[0].target
        server = subjects.servers[subject]
        details: Details = {"place": subjects.place(subject, *server.container.path, "env")}
        working = {login.account for login in logins if login.is_ok}
        yield _broken(server, after, working, details) or _judge_not_broken(server, after, details)


def _broken(server: Server, after: Sequence[LoginAttempt], working: set[str], details: Details) -> Result | None:
    """The result if an account fails that is ``working`` on an empty volume, or was before the upgrade."""
    failures = [login for login in after if not login.is_ok and login.account in working]
    if rejections := [login for login in failures if login.outcome is Outcome.FAILED]:
        return _rejected(server, rejections, details)
    if failures:
        return BREAKS_LOGIN.unknown(
            server.workload.id, "It did not answer a login.", *_describe_logins(failures), **details
        )
    return None


def _judge_not_broken(server: Server, after: Sequence[LoginAttempt], details: Details) -> Result:
    """PASS, unless a new account or every account has never worked for sim."""
    accepted = [login.account for login in after if login.is_ok]
    if untestable := [login for login in after if not login.is_ok and (login.is_new or not accepted)]:
        message = "sim cannot log in with these accounts on an empty volume, either."
        return BREAKS_LOGIN.unknown(
            server.workload.id, message, *_describe_logins(untestable), **details | not_checked(NotChecked.NO_BASELINE)
        )
    return BREAKS_LOGIN.passed(server.workload.id, f"After the upgrade it accepts: {', '.join(accepted)}.", **details)


def _rejected(server: Server, rejections: Sequence[LoginAttempt], details: Details) -> Result:
    details = details | {"severity": Severity.ERROR}
    if all(login.is_stale for login in rejections):
        message = "It rejects the old password, and clients that still have it were not restarted."
        details["fix"] = "Change their pod template with the Secret, such as by a checksum annotation."
    elif server.store.keeps_accounts:
        message = "It rejects the new accounts: it has kept those with which its data directory was initialised."
    elif not rejections[0].replaced:
        message = "It was not restarted, so it rejects the new password that each new client pod gets."
        details["fix"] = "Change its pod template with the Secret, such as by a checksum annotation."
        if not any(login.in_use for login in rejections):
            details["severity"] = Severity.WARNING
    else:
        message = "It rejects logins after the upgrade."
    return BREAKS_LOGIN.failed(server.workload.id, message, *_describe_logins(rejections), **details)


def _describe_logins(logins: Sequence[LoginAttempt]) -> list[str]:
    return [f"{login.account}: {login.message}" for login in logins]
