"""Logs in to a server with each account that its own manifest or a client's has."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, replace
from typing import Any

from sim.errors import Refused, SimError
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.servers.login import Credentials
from sim.support.waiting import poll
from sim.topology.object_id import ObjectId
from sim.verify.checks.accepted.accounts import client_accounts
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events import operations as ops
from sim.verify.observers.ledgers import open_ledger

_LEDGER = "login"
_REFUSED_S, _SILENT_S = 8.0, 30.0
"""For how long a login is repeated. A server may set its accounts up just after it has begun to listen."""


@dataclass(frozen=True, slots=True)
class Account:
    """``client`` has it; None for the server's own. ``is_stale``: only pods of the old side have it."""

    credentials: Credentials
    client: ObjectId | None = None
    is_stale: bool = False

    @property
    def texts(self) -> tuple[str | None, ...]:
        given = self.credentials
        return tuple(each.text if each else None for each in (given.user, given.password, given.database))


Accounts = Mapping[str, Account]
"""By what a report calls them, which is the same on both sides."""


def accounts_of(server: Server, inventory: Inventory) -> dict[str, Account]:
    """Those whose values are known."""
    given = server.credentials
    found = {"its own account": Account(given)} if given.user or not given.root_user else {}
    if given.root_user and given.root_password:
        found["its administrator"] = Account(replace(given, user=given.root_user, password=given.root_password))
    for client, variable, credentials in client_accounts(server, inventory):
        found[f"{variable} of {client.name}"] = Account(credentials, client)
    return {name: each for name, each in found.items() if not _has_unknown_value(each.credentials)}


def _has_unknown_value(given: Credentials) -> bool:
    return any(each is not None and each.text is None for each in (given.user, given.password, given.database))


def in_force(old: Accounts, new: Accounts, replaced: Collection[ObjectId]) -> Iterator[tuple[str, Account]]:
    """The new accounts, and the old ones of clients that were not restarted."""
    for name, account in new.items():
        yield name, account
        if account.client and account.client not in replaced and name in old and old[name].texts != account.texts:
            yield name, replace(old[name], is_stale=True)


def log_in(platform: Deployed, server: Server, account: Account, *, insists: bool) -> tuple[Outcome, str]:
    """FAILED: the server refuses it. INDETERMINATE: it does not answer."""
    clock = platform.recorder.clock
    began_s = clock.now_s()

    def once() -> tuple[Outcome, str]:
        try:
            with closing(open_ledger(platform, replace(server, credentials=account.credentials), _LEDGER)) as store:
                store.inventory()
        except SimError as error:
            outcome = Outcome.FAILED if isinstance(error, Refused) else Outcome.INDETERMINATE
            return outcome, f"{error.what} {error.evidence}"
        return Outcome.OK, ""

    def is_settled(found: tuple[Outcome, str]) -> bool:
        is_final = not insists or clock.now_s() - began_s > _REFUSED_S
        return found[0] is Outcome.OK or (found[0] is Outcome.FAILED and is_final)

    return poll(once, clock, deadline_s=_SILENT_S, satisfied=is_settled, poll_s=1.0)


def try_accounts(
    platform: Deployed,
    recorder: Recorder,
    server: Server,
    tries: Collection[tuple[str, Account, Mapping[str, Any]]],
    *,
    subject: ObjectId,
    phase: str,
) -> None:
    """Records each of ``tries`` under its name and with its details. Equal accounts share one login."""
    answers: dict[object, tuple[Outcome, str]] = {}
    for name, account, detail in tries:
        if account.texts not in answers:
            answers[account.texts] = log_in(platform, server, account, insists=phase == ops.AFTER)
        outcome, message = answers[account.texts]
        recorder.record(ops.LOGIN, str(subject), outcome, phase=phase, account=name, message=message, **detail)
