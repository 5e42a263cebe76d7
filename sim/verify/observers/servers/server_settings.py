"""Reads the settings that a server really runs with. A file may not be read, and a script may change them."""

from __future__ import annotations

from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.model import Server
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder
from sim.verify.cluster.server_access import login_to
from sim.verify.events.servers import Settings


def record_settings(platform: Deployed, recorder: Recorder, server: Server) -> None:
    """Records the running server's settings, or those of its manifest if it cannot be asked."""
    store = server.store
    subject = str(server.workload.id)
    if store.ledger is None or (read := store.ledger.access.settings) is None:
        return
    try:
        recorder.record(Settings(target=subject, outcome=Outcome.OK, settings=dict(read(login_to(platform, server)))))
    except SimError as error:
        configured = dict(store.tuning.configured(server.container)) if store.tuning else {}
        message = f"{error.what} {error.evidence}"
        recorder.record(Settings(target=subject, outcome=Outcome.INDETERMINATE, settings=configured, message=message))
