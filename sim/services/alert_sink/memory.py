"""Measures the memory of containers as the kubelet does in a cluster, from the kernel's control groups.

Sources: Linux, Documentation/admin-guide/cgroup-v1 and cgroup-v2; cAdvisor, container/libcontainer/handler.go.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

USED, LIMIT = "container_memory_working_set_bytes", "container_spec_memory_limit_bytes"
_HELP: Mapping[str, str] = {
    USED: "Current working set of the container in bytes",
    LIMIT: "Memory limit for the container.",
}
_UNLIMITED_BYTES = 1 << 60
"""Cgroup version 1 shows no limit as a number larger than any memory."""


def groups(container: str) -> tuple[str, str]:
    """The possible paths of a container's control group, by its full id, below the root of a hierarchy."""
    return f"docker/{container}", f"system.slice/docker-{container}.scope"


def read_working_set_bytes(group: Path) -> int:
    """Raises OSError, ValueError or KeyError when the group cannot be read."""
    used_bytes = int(_read(group, "memory.current", "memory.usage_in_bytes"))
    return working_set_bytes(used_bytes, counters((group / "memory.stat").read_text()))


def read_limit_bytes(group: Path) -> int:
    """0 without a limit. Raises OSError or ValueError when the group cannot be read."""
    text = _read(group, "memory.max", "memory.limit_in_bytes").strip()
    return 0 if text == "max" or int(text) > _UNLIMITED_BYTES else int(text)


def working_set_bytes(used_bytes: int, counted: Mapping[str, int]) -> int:
    """Memory usage as the kubelet and the autoscaler count it: everything except the inactive file cache.

    ``counted`` are the counters of ``memory.stat``. In cgroup version 1 only ``total_inactive_file`` includes child
    groups; in version 2 ``inactive_file`` does. Raises KeyError when neither is there.
    """
    name = "total_inactive_file" if "total_inactive_file" in counted else "inactive_file"
    return max(0, used_bytes - counted[name])


def counters(text: str) -> Mapping[str, int]:
    return {name: int(value) for name, _, value in (line.partition(" ") for line in text.splitlines()) if value}


def memory_metrics(root: Path, containers: Mapping[str, Mapping[str, str]]) -> str:
    """A metrics page with usage and limit of each container (id → labels). Stopped containers are left out."""
    found = {container: next(_measured(root, container), None) for container in containers}
    page = []
    for place, (name, text) in enumerate(_HELP.items()):
        page.append(f"# HELP {name} {text}\n# TYPE {name} gauge\n")
        page += [f"{name}{labelled(containers[c])} {values[place]}\n" for c, values in found.items() if values]
    return "".join(page)


def labelled(labels: Mapping[str, str]) -> str:
    """The labels in Prometheus' text format."""
    written = ",".join(f'{name}="{value}"' for name, value in labels.items())
    return f"{{{written}}}"


def _measured(root: Path, container: str) -> Iterator[tuple[int, int]]:
    for hierarchy in (root / "memory", root):
        for place in groups(container):
            try:
                yield read_working_set_bytes(hierarchy / place), read_limit_bytes(hierarchy / place)
            except (OSError, ValueError, KeyError):
                continue


def _read(group: Path, *names: str) -> str:
    """The first of these files that exists: version 2 and version 1 call them differently."""
    return next((group / name for name in names if (group / name).exists()), group / names[0]).read_text()
