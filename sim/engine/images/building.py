"""Builds sim's own images with the engine, reports progress, and shows the end of the log when a step fails."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from threading import Event
from typing import IO, TYPE_CHECKING
from weakref import WeakSet

from docker.errors import DockerException
from requests.exceptions import RequestException

from sim.engine.container.ulimits import ulimits
from sim.engine.images.events import error_in
from sim.engine.images.leftovers import task_labels
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.tools import stop_tools

if TYPE_CHECKING:
    import docker

_TAIL_LINES = 15
_MEASURE_DEADLINE_S = 60
_STEP = re.compile(r"^Step (\d+/\d+) : (.*)")
# A release name like MinIO's, or dotted numbers. Debian's suffixes and Git hashes are left out.
_VERSION = re.compile(r"(?:RELEASE|DEVELOPMENT)\.[0-9][0-9TZ-]+|\d+\.\d+(?:\.\d+)*")
# A proxy on localhost works too, because the build runs in the host's network.
_PROXIES = ("http_proxy", "https_proxy", "no_proxy", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY")
_STOPS: WeakSet[Event] = WeakSet()


def stop_builds() -> None:
    """Ends the builds and pulls that other threads have under way: Ctrl-C interrupts only the main one."""
    for stop in tuple(_STOPS):
        stop.set()
    stop_tools()


def new_stop() -> Event:
    """An event that ``stop_builds`` sets."""
    _STOPS.add(stop := Event())
    return stop


@dataclass(slots=True)
class Builder:
    """Builds in the host's network, so that package mirrors are reached the same way as from the host."""

    client: docker.DockerClient
    say: Callable[[str], None]
    stop: Event = field(default_factory=new_stop)

    def build(
        self, context: IO[bytes], tag: str, arguments: Mapping[str, str], labels: Mapping[str, str] | None = None
    ) -> str:
        """Build and return the new image's content id.

        Raises ImageUnavailableError with the failing step and the end of its log.
        """
        step, built, tail = "", "", deque[str](maxlen=_TAIL_LINES)
        try:
            for event in self.client.api.build(
                fileobj=context,
                custom_context=True,
                tag=tag or None,
                rm=True,
                forcerm=True,
                network_mode="host",
                buildargs={**proxy_arguments(), **arguments},
                labels=dict(labels or {}),
                decode=True,
            ):
                if self.stop.is_set():
                    raise ImageUnavailableError("interrupted")
                text = str(event.get("stream", "")).strip()
                found = _STEP.match(text)
                if found:
                    step = f"step {found[1]}: {found[2][:100]}"
                    tail.clear()
                elif text:
                    tail.extend(text.splitlines())
                if failure := error_in(event):
                    raise ImageUnavailableError(f"build failed at {step or failure}", "\n".join([*tail, failure]))
                if "aux" in event and "ID" in event["aux"]:
                    built = str(event["aux"]["ID"])
        except (DockerException, RequestException, OSError) as error:
            raise ImageUnavailableError(f"build failed at {step or 'the start'}", f"{error}"[:500]) from error
        if not built:
            raise ImageUnavailableError(f"build ended without an image at {step or 'the start'}", "\n".join(tail))
        return built

    def measure(self, image: str, command: tuple[str, ...]) -> str:
        """Run the software in the image to get its version. Raises ImageUnavailableError."""
        try:
            code, text = self._run(image, command)
        except (DockerException, RequestException) as error:
            raise ImageUnavailableError(f"{' '.join(command)} cannot be run in it", str(error)[:500]) from error
        if code != 0:
            raise ImageUnavailableError(f"{' '.join(command)} failed in it (exit {code})", text[-500:])
        found = _VERSION.search(text)
        if found is None:
            raise ImageUnavailableError(f"{' '.join(command)} prints no version", text[:300])
        return found.group()

    def _run(self, image: str, command: tuple[str, ...]) -> tuple[int, str]:
        """Run a command: (exit code, output).

        Not ``containers.run``, which leaves a container behind when it cannot start.
        """
        container = self.client.containers.create(
            image,
            entrypoint=command[0],
            command=list(command[1:]),
            network_disabled=True,
            ulimits=ulimits(self.client),
            labels=task_labels("measure"),
        )
        try:
            container.start()
            code = int(container.wait(timeout=_MEASURE_DEADLINE_S)["StatusCode"])
            return code, container.logs().decode(errors="replace")
        finally:
            container.remove(force=True, v=True)


def proxy_arguments() -> dict[str, str]:
    """The proxies from the environment, overridden by those of apt.

    The engine keeps these arguments out of an image's history.
    """
    arguments = {name: os.environ[name] for name in _PROXIES if os.environ.get(name)}
    if shutil.which("apt-config"):
        for scheme in ("http", "https"):
            found = subprocess.run(
                ["apt-config", "shell", "P", f"Acquire::{scheme}::Proxy"], capture_output=True, text=True, check=False
            ).stdout
            value = found.partition("=")[2].strip().strip("'\"")
            if value and value != "DIRECT":
                arguments[f"{scheme}_proxy"] = value
    return arguments
