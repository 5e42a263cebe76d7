"""Logs in to a server with each account that its own manifest or a client's has."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, replace

from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.servers.discovered.login import Credentials
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.verify.checks.accepted.accounts import client_accounts
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.events.upgrade import LoginAttempt
from sim.verify.observers.servers.ledgers import open_ledger

_LEDGER = "login"
_REFUSED_LOGIN_TIMEOUT_S, _SILENT_SERVER_TIMEOUT_S = 8.0, 30.0
"""For how long a login is repeated. A server may set its accounts up just after it has begun to listen."""


@dataclass(frozen=True, slots=True)
class ClientAccount:
    """A login to a server. ``client`` has it; None for the server's own. ``is_stale``: only old pods have it."""

    credentials: Credentials
    client: ObjectId | None = None
    is_stale: bool = False

    @property
    def texts(self) -> tuple[str | None, ...]:
        """Its user, password and database."""
        values = (self.credentials.user, self.credentials.password, self.credentials.database)
        return tuple(value.text if value else None for value in values)


Accounts = Mapping[str, ClientAccount]
"""By what a report calls them, which is the same on both sides."""


def accounts_of(server: Server, inventory: Inventory) -> dict[str, ClientAccount]:
    """The accounts of the server and of its clients whose values are known."""
    credentials = server.credentials
    accounts: dict[str, ClientAccount] = {}
    if credentials.user or not credentials.root_user:
        accounts["its own account"] = ClientAccount(credentials)
    if credentials.root_user and credentials.root_password:
        as_root = replace(credentials, user=credentials.root_user, password=credentials.root_password)
        accounts["its administrator"] = ClientAccount(as_root)
    for client, variable, client_credentials in client_accounts(server, inventory):
        accounts[f"{variable} of {client.name}"] = ClientAccount(client_credentials, client)
    return {name: account for name, account in accounts.items() if not _has_unknown_value(account.credentials)}


def _has_unknown_value(credentials: Credentials) -> bool:
    return any(
        value is not None and value.text is None
        for value in (credentials.user, credentials.password, credentials.database)
    )


def accounts_in_use(
    old: Accounts, new: Accounts, replaced: Collection[ObjectId]
) -> Iterator[tuple[str, ClientAccount]]:
    """The new accounts, and the old ones of clients that were not restarted."""
    for name, account in new.items():
        yield name, account
        if account.client and account.client not in replaced and name in old and old[name].texts != account.texts:
            yield name, replace(old[name], is_stale=True)


def log_in(platform: Deployed, server: Server, account: ClientAccount, *, insists: bool) -> tuple[Outcome, str]:
    """Tries the account, and returns the outcome with the server's message.

    FAILED: the server refuses it. INDETERMINATE: it does not answer. ``insists``: a refusal is retried for a while.
    """
    clock = platform.recorder.clock
    began_s = clock.now_s()

    def attempt() -> tuple[Outcome, str]:
        try:
            with closing(open_ledger(platform, replace(server, credentials=account.credentials), _LEDGER)) as store:
                store.inventory()
        except SimError as error:
            outcome = Outcome.FAILED if isinstance(error, Refused) else Outcome.INDETERMINATE
            return outcome, f"{error.what} {error.evidence}"
        return Outcome.OK, ""

    def is_settled(answer: tuple[Outcome, str]) -> bool:
        outcome, _ = answer
        is_final = not insists or clock.now_s() - began_s > _REFUSED_LOGIN_TIMEOUT_S
        return outcome is Outcome.OK or (outcome is Outcome.FAILED and is_final)

    return poll(attempt, clock, deadline_s=_SILENT_SERVER_TIMEOUT_S, satisfied=is_settled, poll_s=1.0)


def untried_login(subject: ObjectId, phase: str, account_name: str) -> LoginAttempt:
    """The event of a login that has no answer yet."""
    return LoginAttempt(
        target=str(subject), outcome=Outcome.INDETERMINATE, phase=phase, account=account_name, message=""
    )


def try_accounts(
    platform: Deployed, recorder: Recorder, server: Server, tries: Collection[tuple[ClientAccount, LoginAttempt]]
) -> None:
    """Logs in with each account, and records its event with the answer. Equal accounts share one login."""
    answers: dict[object, tuple[Outcome, str]] = {}
    for account, login in tries:
        if account.texts not in answers:
            answers[account.texts] = log_in(platform, server, account, insists=login.phase == ops.AFTER)
        outcome, message = answers[account.texts]
        recorder.record(replace(login, outcome=outcome, message=message))
