"""Records how much the applications keep in each server, before the drills and before each drill that hits it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial

from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.stacks.effects import Effect
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.connections import ContentsRead
from sim.verify.observers.servers.server_data import contents_of
from sim.verify.observers.sessions import ask_each, servers_to_ask
from sim.verify.observers.turn_observer import Disturbance, TurnObserver


@dataclass(slots=True)
class ServerContents(TurnObserver):
    platform: Deployed
    servers: Sequence[Server]

    @contextmanager
    def during(self, turn: Disturbance) -> Iterator[None]:
        targets = {workload.id for workload in turn.targets}
        self.record(turn.recorder, [server for server in self.servers if server.workload.id in targets])
        yield

    def record(self, recorder: Recorder, servers: Sequence[Server]) -> None:
        for server_id, contents in ask_each(servers, partial(contents_of, self.platform)).items():
            counts = replace(contents, filled=())  # no check of the drills reads those names
            recorder.record(ContentsRead(target=str(server_id), outcome=Outcome.OK, contents=counts))


def watch_contents(platform: Deployed, recorder: Recorder) -> ServerContents:
    """Counting takes a walk through the data, so in the user's cluster it is only for what is ``--disposable``.

    A server that no real program can use has nothing to show.
    """
    servers = servers_to_ask(platform) if platform.programs() else []
    allowed = [
        server for server in servers if platform.cluster.allows(Effect.CHANGES_USER_DATA, server.workload.namespace)
    ]
    observer = ServerContents(platform, allowed)
    observer.record(recorder, allowed)
    return observer
