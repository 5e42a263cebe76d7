"""The Compose services with which a team runs its applications locally, and what they are in the manifests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.compose.part import PlatformPart
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.recognition import recognize
from sim.manifests.read.repository import Repository
from sim.servers.discovered.container import Container, parse_image
from sim.servers.discovered.store import Store
from sim.support.settings.supply_settings import SupplySettings
from sim.support.settings.toml_lines import suggested
from sim.verify.supplied.project_files import example_of, may_have_real_values, read_env_file


@dataclass(frozen=True)
class TeamsCompose:
    """It reads the files only when it is asked for a service, and then raises BadInput for a broken one."""

    settings: SupplySettings
    folder: Path
    """That of the settings, or else of the manifests."""

    @cached_property
    def root(self) -> Path:
        """Nothing outside of this folder is read or mounted."""
        return Repository.around(self.folder.resolve()).root

    @cached_property
    def services(self) -> Mapping[str, PlatformPart]:
        from sim.manifests.compose.reading import compose_files, read_compose  # noqa: PLC0415 - slow to load

        files = list(self.settings.compose_files) or compose_files(self.folder) or compose_files(self.root)
        return {part.name: part for part in read_compose(files, to_run_with=self._variables_for)} if files else {}

    def _variables_for(self, file: Path) -> Mapping[str, str] | None:
        """A file with real values is read only if the settings name it. Otherwise its example stands for it."""
        is_named = file.resolve() in {named.resolve() for named in self.settings.env_files()}
        chosen = file if is_named or not may_have_real_values(file) else example_of(file)
        if chosen is None or not chosen.is_file() or not chosen.resolve().is_relative_to(self.root):
            return None
        return read_env_file(chosen, "its env_file in Compose")

    def called(self, name: str, place: str) -> PlatformPart:
        """The service that an entry of the settings names. Raises BadInput."""
        if not self.services:
            raise BadInput(
                f"{place}: {name} is to be a Compose service, and {self.folder} has no Compose file.",
                next_step='compose_files = ["PATH"] under [supply]',
            )
        if name not in self.services:
            raise BadInput(f"{place}: Compose has no service {name}.", next_step=suggested(name, self.services))
        return self.services[name]

    def with_host(self, host: str) -> PlatformPart | None:
        """The service that Compose's network knows by that name."""
        return next((part for part in self.services.values() if host in map(str.lower, (part.name, *part.hosts))), None)

    def publishing(self, port: int) -> PlatformPart | None:
        """The service that a program on the developer's machine reaches at that port."""
        return next((part for part in self.services.values() if port in part.runs.published), None)


def store_of(part: PlatformPart) -> Store | None:
    """The kind of server that it is, if sim knows that."""
    container = Container(part.name, part.image, dict.fromkeys(part.ports, ""))
    found = recognize(container, name=part.name) if part.image and not part.build else None
    return found.store if found else None


def counterpart_of(part: PlatformPart, inventory: Inventory, namespace: str = "") -> Workload | None:
    """The workload that the manifests have for it: by its name, its Service's name, or its image.

    An image such as nginx runs whatever it is given, so that of a service with a command or files tells nothing.
    """
    is_given_a_program = part.command or part.args or any(mount.source for mount in part.runs.mounts)
    image_name = parse_image(part.image).name if part.image and (store_of(part) or not is_given_a_program) else ""
    named = {each.id for service in inventory.services if service.id.name == part.label for each in service.workloads}

    def likeness(workload: Workload) -> int:
        if workload.name == part.label or workload.id in named:
            return 3
        if workload.name.endswith(f"-{part.label}"):
            return 2
        return int(parse_image(workload.containers[0].image).name in {image_name, part.label})

    lasting = (each for each in inventory.workloads if each.containers and not each.runs_to_completion)
    return max(filter(likeness, lasting), key=lambda each: (likeness(each), each.namespace == namespace), default=None)
