"""Step 5: whether a server asks for a password, where step 1 could not tell or was wrong."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, measured
from sim.verify.checks.accepted.accounts import WEAK_PASSWORD
from sim.verify.checks.subjects import Subjects
from sim.verify.events.servers import LedgerOpened

_RULE = measured(WEAK_PASSWORD)


def judge_open_servers(observations: Sequence[Observation], inventory: Inventory) -> Iterator[Result]:
    servers = Subjects(inventory).servers
    for subject in dict.fromkeys(ledger.target for ledger in LedgerOpened.all_in(observations) if ledger.is_ok):
        server = servers.get(subject)
        if server is None or server.asks_no_password is None:
            continue
        place = inventory.locate(server.workload.id, *server.container.path)
        if server.asks_no_password:
            evidence = f"port {server.port} accepted a write from another pod without a password"
            yield _RULE.failed(subject, "it asks for no password", evidence, place=place)
        else:
            yield _RULE.passed(subject, "the running server asks for a password", place=place)
