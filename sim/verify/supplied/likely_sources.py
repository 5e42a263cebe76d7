"""Finds where a team keeps the values that sim has had to make up. It reads no real ``.env``."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.compose.part import PlatformPart
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import parse_image
from sim.verify.supplied.drafts import SecretDraft
from sim.verify.supplied.names import words_of
from sim.verify.supplied.project_files import example_of, read_env_file
from sim.verify.supplied.teams_compose import TeamsCompose, counterpart_of

_SAY_NOTHING = frozenset({"COM", "NET", "ORG", "IO", "API", "URL", "URI", "HOST", "SERVER", "SERVICE", "APP", "WWW"})


@dataclass(frozen=True)
class LikelySources:
    compose: TeamsCompose
    inventory: Inventory

    def of_values(self, draft: SecretDraft, workload: Workload, readers: Collection[str]) -> Mapping[str, str]:
        """An entry of ``supply.sources`` that has some of the draft's keys, or may have; empty without one."""
        wanted = {*draft.made_up, *readers}
        candidates = [*self._own_services(workload), *self._example_files(workload)]
        useful = [(entry, names) for entry, names in candidates if names and (draft.is_incomplete or wanted & names)]
        entry, _ = max(useful, key=lambda candidate: len(wanted & candidate[1]), default=({}, set()))
        return entry

    def of_host(self, host: str, variable: str, port: int) -> str:
        """The Compose service that seems to stand for a host outside; empty without one."""
        words = set(words_of(f"{host} {variable}")) - _SAY_NOTHING
        likeness = {}
        for name, part in self._services.items():
            if not counterpart_of(part, self.inventory):
                own = set(words_of(f"{name} {parse_image(part.image).name}"))
                likeness[name] = 2 * len(words & own) + (port in part.ports and port not in {80, 443})
        return max(filter(likeness.get, likeness), key=likeness.__getitem__, default="")

    @cached_property
    def _services(self) -> Mapping[str, PlatformPart]:
        with suppress(BadInput):  # nobody has asked for that file
            return self.compose.services
        return {}

    def _own_services(self, workload: Workload) -> Iterator[tuple[dict[str, str], set[str]]]:
        """Its own service, or else the only one that the team builds."""
        parts = self._services.values()
        alone = replace(self.inventory, workloads=(workload,))
        built = [part for part in parts if part.build]
        for part in [part for part in parts if counterpart_of(part, alone)] or built[:1]:
            yield {"compose": part.name}, set(part.variables)

    def _example_files(self, workload: Workload) -> Iterator[tuple[dict[str, str], set[str]]]:
        folder, root = self.compose.folder.resolve(), self.compose.root
        names = (workload.name, parse_image(workload.containers[0].image).name)
        own = [parent / name for name in names for parent in (root, root / "services", root / "apps", root / "src")]
        for file in filter(None, (example_of(each / ".env") for each in dict.fromkeys((*own, folder, root)))):
            if file.resolve().is_relative_to(folder):
                yield {"env_file": Path(os.path.relpath(file, folder)).as_posix()}, _names_in(file)


def _names_in(file: Path) -> set[str]:
    with suppress(BadInput):
        return set(read_env_file(file, "env_file"))
    return set()
