"""Asks a running server which port and account it accepts, and then for its settings and its pods' roles."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import islice

from sim.errors import Refused, SimError, Unreachable
from sim.manifests.discover.observed import Observed
from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Credentials, Login
from sim.servers.discovered.persistence import UNEXPECTED, expecting_known_answers
from sim.servers.discovered.tuning import SettingValues
from sim.servers.ledger_store import LedgerAccess
from sim.verify.cluster.server_processes import RunningServer

LoginAt = Callable[[int, Credentials], Login]
"""From a port of the server's pod, and an account."""

_MAX_LOGINS = 40


@dataclass(frozen=True, slots=True)
class AnsweringPort:
    """The port on which the server speaks its protocol. ``account`` is None if it has rejected all."""

    port: int
    account: Credentials | None = field(default=None, repr=False)
    settings: SettingValues | None = None


def find_login(
    running: RunningServer, access: LedgerAccess, login_at: LoginAt, accounts: Callable[[], Iterable[Credentials]]
) -> AnsweringPort:
    """Tries the accounts in their order, on the first port that answers. It only reads. Raises Unreachable."""
    guess = running.guess
    for port in (port for port in running.ports if not (guess.obstacle and port == guess.port)):
        with suppress(Unreachable):
            for account in islice(_distinct(accounts()), _MAX_LOGINS):
                with suppress(Refused):
                    return AnsweringPort(port, account, _log_in(access, login_at(port, account)))
            return AnsweringPort(port)
    raise Unreachable(f"{guess.workload.name} did not answer as {guess.store.title}.")


def _log_in(access: LedgerAccess, login: Login) -> SettingValues | None:
    """Its settings, if it tells them. Raises Refused for the account, and Unreachable for the port."""
    try:
        with expecting_known_answers(login.server):
            if access.settings:
                return access.settings(login)
            access.log_in(login)
    except Refused as refusal:
        if refusal.code == UNEXPECTED:
            raise Unreachable(refusal.what, evidence=refusal.evidence) from refusal
        raise
    return None


def _distinct(accounts: Iterable[Credentials]) -> Iterator[Credentials]:
    seen = set()
    for account in accounts:
        if (texts := _texts_of(account)) not in seen:
            seen.add(texts)
            yield account


def _texts_of(account: Credentials) -> tuple[str, ...]:
    values = account.user, account.password, account.database, account.root_user, account.root_password
    return tuple(map(text_of, values))


def has_both_roles(access: LedgerAccess, logins: Iterable[Login]) -> bool:
    """Whether one of these pods says that it is a primary, and another that it is a replica."""
    if access.is_replica is None:
        return False
    roles = set()
    for login in logins:
        with suppress(SimError), expecting_known_answers(login.server):
            roles.add(access.is_replica(login))
    return roles == {True, False}


def observed_of(running: RunningServer, answer: AnsweringPort | None) -> Observed:
    """What the process and the server have shown. Without an answer the port is the likeliest that it listens on."""
    guess, process = running.guess, running.process
    data_path, data_mount_point = running.data_directory
    observed = Observed(
        workload=guess.workload.id,
        container=guess.container.name,
        software=guess.software,
        program=process.name if process else "",
        port=answer.port if answer else next(iter(running.ports if process else ()), None),
        data_path=data_path,
        data_mount_point=data_mount_point,
    )
    if answer is None or (account := answer.account) is None:
        return observed
    is_open = all(password is None or password.text is None for password in (account.password, account.root_password))
    was_predicted_open = guess.credentials.asks_no_password and guess.known_image
    return replace(
        observed,
        has_answered=True,
        credentials=None if _texts_of(account) == _texts_of(guess.credentials) and not is_open else account,
        asks_no_password=None if is_open == was_predicted_open else is_open,
        settings=answer.settings,
    )
