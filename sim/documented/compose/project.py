"""Finds a running Compose project that the user started, by the labels that Compose sets on its containers."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.documented.servers.planning.pods import secret_names_of
from sim.documented.topology.plan.compose_labels import ENVIRONMENT_LABEL, IMAGE_LABEL, labelled_image
from sim.engine.connection import no_answer
from sim.errors import BadInput
from sim.stacks.saved.env_file import env_values, read_env_text
from sim.topology.plan.model import PLACEHOLDER, Plan
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker

_PROJECT = "com.docker.compose.project"
_SERVICE = "com.docker.compose.service"
_FOLDER = "com.docker.compose.project.working_dir"
_ONE_OFF = "com.docker.compose.oneoff"


@dataclass(frozen=True, slots=True)
class ComposeProject:
    """``containers``: service → the engine's inspect data. One-off set-up containers are left out."""

    name: str
    folder: Path
    environment: str
    subnet: str
    containers: Mapping[str, Mapping[str, Any]]

    def images(self) -> Mapping[str, ResolvedImage]:
        """Component → the image of its first container. For a real service the key is its Deployment's name."""
        found: dict[str, ResolvedImage] = {}
        for attributes in self.containers.values():
            label = attributes["Config"]["Labels"][IMAGE_LABEL]
            image = labelled_image(label, str(attributes["Config"]["Image"]), str(attributes["Image"]))
            found.setdefault(image.component.removeprefix("service:"), image)
        return found

    def as_it_runs(self, plan: Plan) -> Plan:
        """Reduce ``plan`` to the servers that the project runs, at their actual addresses.

        Raises BadInput when the project was rendered from another topology.
        """
        unknown = sorted(self.containers.keys() - {server.name for server in plan.servers})
        if unknown:
            raise BadInput(
                f"The Compose project {self.name} has servers outside this topology: {', '.join(unknown[:5])}.",
                next_step="--topology FILE, the one it was rendered from",
            )
        servers = tuple(
            replace(server, address=_address(self.containers[server.name]) or server.address)
            for server in plan.servers
            if server.name in self.containers
        )
        secrets = {name for server in servers for name in secret_names_of(server)}
        return replace(plan, servers=servers, secret_names=tuple(sorted(secrets)))

    def secrets(self, plan: Plan) -> Mapping[str, str]:
        """Secrets from the project's ``.env``.

        Raises BadInput when one is missing or differs from what the containers were started with.
        """
        file = self.folder / ".env"
        values = env_values(read_env_text(file))
        missing = [name for name in plan.secret_names if name not in values]
        if missing:
            raise BadInput(f"{file} has no {missing[0]}.", next_step=f"sim render compose {self.folder}, then start it")
        for server in plan.servers:
            given = dict(entry.partition("=")[::2] for entry in self.containers[server.name]["Config"]["Env"] or ())
            for name, text in server.environment.items():
                secret = PLACEHOLDER.fullmatch(text)
                if secret and name in given and given[name] != values[secret[1]]:
                    raise BadInput(
                        f"{server.name} was started with another {secret[1]} than {file} has.",
                        next_step=f"docker compose --project-directory {self.folder} up --wait",
                    )
        return {name: values[name] for name in plan.secret_names}


def find_project(client: docker.DockerClient, given: str) -> ComposeProject:
    """``given`` is the project's folder or its name. Raises BadInput when no such project is running."""
    try:
        listed = client.api.containers(all=True, filters={"label": _PROJECT})
        chosen = _of_project([c for c in listed if c["Labels"].get(_ONE_OFF) != "True"], given)
        inspected = {c["Labels"][_SERVICE]: client.api.inspect_container(c["Id"]) for c in chosen}
        networks = [client.api.inspect_network(name) for name in _networks(inspected.values())]
    except (DockerException, RequestException) as error:
        raise no_answer(error) from error
    labels = chosen[0]["Labels"]
    servers = {name: c for name, c in inspected.items() if IMAGE_LABEL in c["Config"]["Labels"]}
    if not servers:
        raise BadInput(
            f"The Compose project {labels[_PROJECT]} has no image labels.",
            next_step=f"sim render compose {labels[_FOLDER]}, and docker compose up --wait again",
        )
    subnets = [pool["Subnet"] for network in networks for pool in (network["IPAM"] or {}).get("Config") or ()]
    return ComposeProject(
        name=labels[_PROJECT],
        folder=Path(labels[_FOLDER]),
        environment=next(iter(servers.values()))["Config"]["Labels"][ENVIRONMENT_LABEL],
        subnet=next(subnet for subnet in subnets if ":" not in subnet),
        containers=servers,
    )


def _of_project(containers: list[Mapping[str, Any]], given: str) -> list[Mapping[str, Any]]:
    """Match by the project folder that Compose recorded, else by the name in the folder's ``compose.yaml``.

    Compose may have run in a container, where the folder has another path.
    """
    folder = Path(given)
    named = _named_in(folder) if folder.is_dir() else given
    chosen = [c for c in containers if folder.is_dir() and c["Labels"].get(_FOLDER) == str(folder.resolve())]
    chosen = chosen or [c for c in containers if c["Labels"][_PROJECT] == named]
    if not chosen:
        known = sorted({c["Labels"][_PROJECT] for c in containers})
        raise BadInput(
            f"No Compose project runs from {given}." if folder.is_dir() else f"No Compose project is called {given!r}.",
            evidence=f"running: {', '.join(known) or 'none'}",
            next_step=f"docker compose --project-directory {given if folder.is_dir() else 'DIR'} up --wait",
        )
    return chosen


def _named_in(folder: Path) -> str:
    try:
        found = re.search(r"^name: *(\S+)", (folder / "compose.yaml").read_text(encoding="utf-8"), re.MULTILINE)
    except (OSError, UnicodeDecodeError):
        return ""
    return found[1] if found else ""


def _networks(containers: Iterable[Mapping[str, Any]]) -> list[str]:
    return sorted({name for c in containers for name in c["NetworkSettings"]["Networks"]})


def _address(container: Mapping[str, Any]) -> str:
    """Empty for a container that has exited."""
    networks = container["NetworkSettings"]["Networks"].values()
    return next((str(network["IPAddress"]) for network in networks if network["IPAddress"]), "")
