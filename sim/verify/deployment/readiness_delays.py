"""Shortens the initial delay of a server's readiness probe, and tells when the real one would have ended.

Only where no verdict can depend on it: sim itself sees when a server with one pod answers. A program's delay may be
all that keeps requests from a pod that is not warm, and that of a replica decides when the next may be evicted.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.manifests.discover.probes import probe_number
from sim.servers.discovered.container import Container, text_of
from sim.support.object_id import ObjectId
from sim.support.plain import at
from sim.verify.cluster.shortened_delay import DELAY_FIELD, PROBE, Delay
from sim.verify.deployment.adaptations import Adapted, mapping_at

_MIN_TIME_SAVED_S = 10
_BACKGROUND_OR_SLEEP = re.compile(r"(?<![&>])&(?![&>])|\bsleep\b")


def shorten_delays(adapted: Adapted, inventory: Inventory) -> dict[ObjectId, Delay]:
    """Shortens the delays in ``adapted``, and returns them by workload."""
    delays = dict(_delays(adapted, inventory))
    for server in inventory.servers:
        workload_id = server.workload.id
        if workload_id not in delays:
            continue
        delay = delays[workload_id]
        mapping_at(adapted.objects[workload_id], *server.container.path, PROBE)[DELAY_FIELD] = delay.short_s
        adapted.note(
            workload_id,
            f"{PROBE}.{DELAY_FIELD} shortened from {delay.real_s} to {delay.short_s}, except in the rollout;"
            " the times reported include the real delay, and --complete waits for it",
        )
    return delays


def _delays(adapted: Adapted, inventory: Inventory) -> Iterator[tuple[ObjectId, Delay]]:
    for server in filter(_is_ready_once_it_listens, inventory.servers):
        workload_id, container = server.workload.id, server.container
        short_s = server.store.first_probe_s
        real_s = probe_number(container, PROBE, DELAY_FIELD)
        if real_s - short_s >= _MIN_TIME_SAVED_S and adapted.provided.get(workload_id, {}).get(container.name):
            pointer = "".join(f"/{part}" for part in (*container.path, PROBE, DELAY_FIELD))
            yield workload_id, Delay(pointer, real_s, short_s)


def _is_ready_once_it_listens(server: Server) -> bool:
    """Whether it is a server with one pod that needs nothing more once it accepts connections."""
    workload, container = server.workload, server.container
    if workload.id.kind not in {"Deployment", "StatefulSet"} or workload.replicas != 1:
        return False
    if server.has_unread_settings or server.port_is_guess or server.obstacle or server.store.ledger is None:
        return False
    return not _may_be_set_up_later(workload, container)


def _may_be_set_up_later(workload: Workload, container: Container) -> bool:
    """Whether a script, a hook or a sidecar may set the running server up. The delay may cover that too."""
    scripts = (text_of(file) for path, file in container.files.items() if path in container.command_line)
    has_script = any(map(_BACKGROUND_OR_SLEEP.search, (container.command_line, *scripts)))
    is_alone = [sibling for sibling in workload.containers if not sibling.init] == [container]
    return not is_alone or has_script or bool(at(container.spec, "lifecycle", "postStart"))
