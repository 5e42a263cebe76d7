"""Finds the image for a container. A documented one that is missing is pulled or built in the background."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future

from sim.backends.images.lock import load_lock
from sim.backends.kubernetes.agent_context import AgentContext
from sim.backends.kubernetes.documented_images import component_of, resolve_documented
from sim.backends.kubernetes.node.container_options import Image
from sim.backends.kubernetes.node.engine import Engine
from sim.backends.kubernetes.node.pod_spec import CannotStartError
from sim.backends.kubernetes.node.stand_in import STAND_IN, is_stand_in
from sim.backends.kubernetes.resources import Object
from sim.errors import SimError
from sim.topology.load import parse_topology
from sim.topology.resolved_image import ResolvedImage

_RETRY_AFTER_S = 60.0
_log = logging.getLogger(__name__)


class Images:
    def __init__(self, context: AgentContext, engine: Engine) -> None:
        self._context = context
        self._engine = engine
        self._topology = parse_topology(context.cluster.topology, "the cluster's topology")
        self._known = load_lock()
        self._lock = threading.Lock()
        self._resolved: dict[str, Future[ResolvedImage | None]] = {}
        self._failed_s: dict[str, float] = {}

    def find(self, container: Object, wake: Callable[[], None]) -> tuple[Image, str] | None:
        """The image and a sentence about it; or None, and ``wake`` is called later. Raises CannotStartError."""
        asked = container["image"]
        if is_stand_in(asked):
            image = self._local(self._context.cluster.pause_image, container)
            about = f'Image "{asked}" is a stand-in: it answers 200 on its ports, and ignores commands and exec probes'
            return Image(STAND_IN, image.id, image.user), about
        resolved = None
        if component_of(asked, self._known, self._topology) is not None:
            future = self._resolving(asked)
            if not future.done():
                future.add_done_callback(lambda _: wake())
                return None
            if (error := future.exception()) is not None:
                raise CannotStartError(" ".join(str(error).splitlines()), "ErrImagePull")
            resolved = future.result()
        if resolved is None:
            return self._local(asked, container), f'Container image "{asked}" already present on machine'
        about = f'Image "{asked}" runs as {resolved.reference}, {resolved.software} {resolved.version}'
        try:
            return self._local(resolved.reference, container), "; ".join(filter(None, (about, resolved.reason)))
        except CannotStartError:
            self._resolved.pop(asked, None)  # removed from the engine since: the next attempt builds it
            raise

    def _local(self, reference: str, container: Object) -> Image:
        found = self._engine.image(reference)
        if found is None:
            raise CannotStartError(
                f'image "{reference}" is not in the local engine, and nodes pull only the documented images: '
                f"docker pull or docker build it, or use the image {STAND_IN}",
                "ErrImageNeverPull" if container.get("imagePullPolicy") == "Never" else "ErrImagePull",
            )
        return Image(reference, found["Id"], (found.get("Config") or {}).get("User", ""))

    def _resolving(self, reference: str) -> Future[ResolvedImage | None]:
        with self._lock:
            if time.monotonic() - self._failed_s.get(reference, float("inf")) > _RETRY_AFTER_S:
                del self._failed_s[reference], self._resolved[reference]
            if reference not in self._resolved:
                future = self._resolved[reference] = Future()
                arguments = (reference, future)
                threading.Thread(target=self._resolve, args=arguments, name=f"image {reference}", daemon=True).start()
            return self._resolved[reference]

    def _resolve(self, reference: str, future: Future[ResolvedImage | None]) -> None:
        engine, cluster = self._context.engine, self._context.cluster
        try:
            future.set_result(resolve_documented(engine, self._topology, reference, _log.info, cluster))
        except Exception as error:  # noqa: BLE001 - pods wait for the future, whatever went wrong
            _log.warning("image %s: %s", reference, error, exc_info=not isinstance(error, SimError))
            self._failed_s[reference] = time.monotonic()
            future.set_exception(error)
