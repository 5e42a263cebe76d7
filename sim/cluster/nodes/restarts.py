"""Stops containers on sim's own nodes, and says which files their successors get; see ``restarts.sh``."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain

from sim.cluster.nodes.configuration import IMAGES
from sim.cluster.nodes.copies import NodeCopies, RuntimeContainer, VolumeReplacement, replacing_arguments, side_by_side
from sim.cluster.nodes.scripts import installed_scripts

STOPPED = f"{IMAGES}/stopped"
"""In each node, the directories that :meth:`NodeRestarts.stop` has saved from deletion."""
_INSTALL = """
while (($#)); do
  mkdir -p "${1%/*}" && printf %s "$2" > "$1.new" && chmod 755 "$1.new" && mv "$1.new" "$1" || exit
  shift 2
done
"""


@dataclass(frozen=True, slots=True)
class Handover:
    """The next container with that ``key`` gets the files in ``directory``, or none. ``probes``: their commands."""

    key: str
    directory: str
    probes: str = ""


@dataclass(frozen=True, slots=True)
class NodeRestarts:
    """A container's key is its pod's UID and its name, joined by ``_``. Raises RigError."""

    copies: NodeCopies

    def install(self) -> None:
        scripts = list(chain(*installed_scripts().items()))
        side_by_side(lambda node: self.copies.shell(node, _INSTALL, *scripts), self.copies.nodes)

    def hold(self, pod_uids: Collection[str]) -> None:
        """No container of theirs starts until :meth:`release`, not even after a reboot."""
        if pod_uids:
            self._on_any_node("hold", *pod_uids)

    def release(self, pod_uids: Collection[str]) -> None:
        if pod_uids:
            self._on_any_node("release", *pod_uids)

    def release_all(self) -> None:
        self._on_any_node("release")

    def stop(self, container: RuntimeContainer, signal: str, grace_s: float, saved: Handover | None = None) -> bool:
        """Returns whether it had to be killed. Its directories are moved to ``saved``, unless that has them."""
        arguments = [
            container.id,
            str(container.pid),
            signal,
            f"{grace_s:.0f}",
            f"{container.pod_uid}_{container.name}",
        ]
        if saved:
            arguments += saved.probes, saved.directory, *chain(*container.directories.items())
        return "killed" in self.copies.run(container.node, "stop", *arguments).split()

    def hand_over(self, handovers: Iterable[Handover]) -> None:
        """Each new container gets its files until :meth:`mark_ready`. It cancels :meth:`replace_later`."""
        self._on_any_node("hand_over", *chain(*((each.key, each.directory, each.probes) for each in handovers)))

    def replace_later(self, pod_uid: str, replacements: Sequence[VolumeReplacement], kept: Iterable[str]) -> None:
        """Replaces a pod's emptyDirs once its init containers are done, before a container gets its files."""
        self._on_any_node("replace_later", pod_uid, *replacing_arguments(replacements, kept))

    def waiting(self, node: str) -> dict[str, str]:
        """By key, the directories on that node with which no container has been Ready yet."""
        return dict(line.split(" ", 1) for line in self.copies.run(node, "waiting").splitlines())

    def ungiven(self) -> set[str]:
        """The keys of the containers whose files no successor has got yet."""
        return set(self._on_any_node("ungiven").split())

    def mark_ready(self, keys: Collection[str]) -> Mapping[str, Sequence[str]]:
        """Returns by key the files that were left out, since they say that a process runs."""
        dropped: dict[str, list[str]] = {}
        for line in self._on_any_node("ready", *keys).splitlines():
            key, _, path = line.partition(" ")
            dropped.setdefault(key, []).append(path)
        return dropped

    def set_fence(self, rules: str) -> None:
        """The nodes keep these rules of nftables, also after a reboot. An empty text removes them."""
        side_by_side(lambda node: self.copies.run(node, "fence", rules), self.copies.nodes)

    def prune(self, checkpoints: Collection[str], pod_uids: Iterable[str]) -> None:
        """Removes all other checkpoints and saved directories, as far as no container of these pods needs them."""
        pods = " ".join(pod_uids)
        side_by_side(lambda node: self.copies.run(node, "prune", pods, *checkpoints), self.copies.nodes)

    def _on_any_node(self, verb: str, *arguments: str) -> str:
        return self.copies.run(self.copies.nodes[0], verb, *arguments)
