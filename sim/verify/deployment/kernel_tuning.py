"""Recognises init containers that only tune their node's kernel. Pure.

Servers' charts raise ``vm.max_map_count`` or disable transparent huge pages that way. sim's nodes share the machine's
kernel and may not change it, so such a container would fail, and its server would never start.
"""

from __future__ import annotations

import re

from sim.manifests.discover.connections.dependencies import with_scripts
from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries
from sim.servers.discovered.container import Container, Mount

_KERNEL_SETTING = re.compile(r"\bsysctl\b|/sys/")
_KERNEL_DIRECTORY = re.compile(r"/(?:sys|proc)(?:/.*)?")
_READ_ONLY_KINDS = frozenset({"configMap", "secret", "projected", "downwardAPI"})


def only_tunes_the_kernel(workload: Workload, container: Container) -> bool:
    """Whether it is an init container that changes kernel settings, and can leave nothing else for its pod."""
    if not container.init or container.spec.get("restartPolicy") == "Always":
        return False
    kernel_volumes = _kernel_volumes(workload)
    if any(_may_pass_files_on(mount) for mount in container.mounts if mount.volume not in kernel_volumes):
        return False
    if any(mount.volume in kernel_volumes for mount in container.mounts):
        return True
    is_privileged = bool(at(container.spec, "securityContext", "privileged"))
    return is_privileged and bool(_KERNEL_SETTING.search(with_scripts(container.command_line, container)))


def _kernel_volumes(workload: Workload) -> set[str]:
    return {
        str(at(volume, "name"))
        for volume in entries(workload.spec.get("volumes"))
        if _KERNEL_DIRECTORY.fullmatch(str(at(volume, "hostPath", "path")))
    }


def _may_pass_files_on(mount: Mount) -> bool:
    """A volume at /tmp only makes up for a read-only root filesystem."""
    return mount.kind not in _READ_ONLY_KINDS and mount.path != "/tmp"  # noqa: S108 - in its container
