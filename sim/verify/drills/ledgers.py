"""The ledgers of step 5 as a whole: their names, and their removal from the user's servers on every way out."""

from __future__ import annotations

import re
import secrets
import threading
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field

from sim.cluster.shared.consent import Consent
from sim.errors import SimError, Unreachable
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.stacks.effects import Effect
from sim.support.object_id import ObjectId
from sim.support.waiting import poll
from sim.support.wording import as_letters
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.server_access import backends_of
from sim.verify.drills.table import chosen_drills
from sim.verify.events.servers import Primary
from sim.verify.observers.servers.ledgers import open_ledger, take_inventory, try_ledger, why_not_written
from sim.verify.observers.servers.own_names import own_suffix
from sim.verify.observers.servers.queues import imitate_queues
from sim.verify.observers.servers.replicated_servers import FailoverObserver
from sim.verify.observers.servers.server_settings import record_settings

_MAX_PARALLEL_LEDGERS = 16
_SERVER_RECOVERY_TIMEOUT_S = 180.0
"""How long a removal waits for a server that a drill has just taken down."""
_SILENT_SERVER_TIMEOUT_S = 60.0
"""And for one that confirmed no write: it may only have been slow, and have stored one all the same."""
_CONTROL = "control"


@dataclass(slots=True)
class Ledgers:
    """The ledgers of all servers.

    ``usable``: the servers that took the control's write. ``refusing``: those that confirmed none.
    """

    platform: Deployed
    consent: Consent | None
    pool: ThreadPoolExecutor
    of_this_run: str = ""
    """Ends the names on a kept cluster, which has the ledgers of earlier runs."""
    usable: dict[ObjectId, Server] = field(default_factory=dict)
    refusing: set[ObjectId] = field(default_factory=set)
    stopping: threading.Event = field(default_factory=threading.Event)
    restorations: Counter[ObjectId] = field(default_factory=Counter)
    """How often each server was installed anew. A hostPath outlasts that, with the earlier ledgers."""
    _failover_observers: dict[ObjectId, FailoverObserver] = field(default_factory=dict)

    def name(self, server: Server, drill: str) -> str:
        stem = re.sub("[^a-z]", "", drill) + "x" * int(self.restorations[server.workload.id])
        return stem + own_suffix(self.consent, server.workload.namespace) + self.of_this_run

    def try_all(self, recorder: Recorder, servers: Sequence[Server]) -> None:
        """Tries a control write on each server, and prepares those that take it for the drills."""

        def try_server(server: Server) -> None:
            self.platform.cluster.permit(Effect.ADDS_TEST_DATA, server.workload.namespace)
            imitate_queues(self.platform, recorder, server)
            if try_ledger(self.platform, recorder, server, self.name(server, _CONTROL)):
                self.usable[server.workload.id] = server
                observer = FailoverObserver(self.platform, server, self.stopping)
                self._failover_observers[server.workload.id] = observer
                observer.record_baseline(recorder)
                record_settings(self.platform, recorder, server)
                if self.consent is not None:  # entries of a run that was killed would count as never written
                    with suppress(SimError):  # the control has shown whether a ledger can be emptied
                        self.remove(server)
            else:
                self.platform.cluster.raise_if_stopped()
                self.refusing.add(server.workload.id)

        list(self.pool.map(try_server, servers))

    def take_inventories(self, recorder: Recorder, workloads: Sequence[ObjectId]) -> None:
        """Records what each server has of the drill's ledger, and which pod is its primary."""

        def take(server: Server) -> None:
            observer = self._failover_observers[server.workload.id]
            previous = observer.last_primary
            observer.await_failover(recorder)
            with closing(open_ledger(self.platform, server, self.name(server, recorder.part))) as store:
                take_inventory(recorder, server, store)
            for primary in self.platform.replication.primary(server) or ():
                recorder.record(
                    Primary(target=str(server.workload.id), outcome=Outcome.OK, primary=primary.pod, previous=previous)
                )

        list(self.pool.map(take, [self.usable[workload_id] for workload_id in workloads if workload_id in self.usable]))

    def remove(self, server: Server) -> None:
        """Empties the server's ledgers on each pod, since they may be separate servers. Raises SimError."""
        pods = [backend.pod for backend in backends_of(self.platform, server)]
        if not pods:
            raise Unreachable(f"{server.workload.name} has no ready pod.")
        drill_names = [drill.name for drill in chosen_drills(()) if drill.permissions or self.consent is None]
        for pod in pods:
            for drill in (_CONTROL, *drill_names):
                with closing(open_ledger(self.platform, server, self.name(server, drill), pod)) as store:
                    store.clear()

    def remove_or_note(self, server: Server) -> None:
        """Removes the server's ledgers once it answers, or tells the user what may be left."""
        platform = self.platform
        refused = server.workload.id in self.refusing
        if why_not_written(platform, server):
            return
        try:
            poll(
                lambda: self.remove(server),
                platform.recorder.clock,
                deadline_s=_SILENT_SERVER_TIMEOUT_S if refused else _SERVER_RECOVERY_TIMEOUT_S,
                satisfied=lambda _: True,
                retry=Unreachable if refused else SimError,
                poll_s=1.0,
            )
        except SimError as error:
            if not refused or isinstance(error, Unreachable):
                suffix = own_suffix(self.consent, server.workload.namespace)
                platform.note(
                    f"sim's test data may be left in {server.workload.id}: {error.what} Its names contain {suffix};"
                    " the next run of step 5 removes it"
                )


@contextmanager
def keeping_ledgers(
    platform: Deployed,
    consent: Consent | None,
    servers: Sequence[Server],
    *,
    reused: bool = False,
    is_a_stack: bool = False,
) -> Iterator[Ledgers]:
    """Yields the ledgers, and removes them from the user's servers afterwards.

    A cluster of sim's own is removed as a whole, so there Ctrl-C waits for no server, unless it ``is_a_stack``.
    """
    removes = consent is not None or is_a_stack
    ledgers = Ledgers(
        platform,
        consent,
        ThreadPoolExecutor(_MAX_PARALLEL_LEDGERS, thread_name_prefix="ledger"),
        of_this_run=as_letters(secrets.token_bytes()) if reused else "",
    )
    try:
        yield ledgers
    finally:
        ledgers.stopping.set()
        with platform.cluster.cleaning_up():
            ledgers.pool.shutdown(wait=removes, cancel_futures=True)
            if removes and servers:
                platform.say("removing the test data")
                with ThreadPoolExecutor(_MAX_PARALLEL_LEDGERS, thread_name_prefix="ledger") as pool:
                    list(pool.map(ledgers.remove_or_note, servers))
