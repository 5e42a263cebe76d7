"""Gets an operator's manifests and images. This is the slow part, and it needs no cluster."""

from __future__ import annotations

import io
import tarfile
import tempfile
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.cluster.applying import in_order
from sim.cluster.cluster import Cluster
from sim.cluster.documented_images import component_of, resolve_documented
from sim.cluster.operators.real.operator import ClusterPurpose, RealOperator
from sim.cluster.resources import DEPLOYMENTS, Object
from sim.engine.connection import connect
from sim.engine.images.building import stop_builds
from sim.engine.images.candidate import candidates
from sim.engine.images.ensure import Say, resolve_present
from sim.engine.images.layers import exported
from sim.engine.images.leftovers import task_labels
from sim.engine.images.lock import Lock, load_lock
from sim.engine.images.resolution import ImageUnavailableError, find_present
from sim.engine.images.store import LocalImages, local_images
from sim.engine.images.toolchain.go import copy_module_files
from sim.errors import RigError
from sim.topology.load import load_topology, parse_topology
from sim.topology.resolved_image import ResolvedImage

if TYPE_CHECKING:
    import docker


@dataclass(frozen=True, slots=True)
class Prepared:
    """An operator that can be installed. ``image`` is that of its first component."""

    operator: RealOperator
    objects: Sequence[Object]
    image: ResolvedImage


def prepare(client: docker.DockerClient, operator: RealOperator, say: Say, *, may_compile: bool = True) -> Prepared:
    """Pulls the images that its makers' manifests name, or builds them. Raises RigError."""
    try:
        return _prepare_operator(client, operator, say, may_compile=may_compile)
    except OSError as error:  # the engine's API errors are OSErrors, too
        what = f"The manifests or images of {operator.product} could not be read."
        raise RigError(what, evidence=str(error), next_step="sim doctor") from error


@contextmanager
def preparing(
    operators: Sequence[RealOperator], say: Say, *, not_compiled: Collection[str] = ()
) -> Iterator[Mapping[str, Future[Prepared]]]:
    """In the background, one after the other, because a Go build takes all cores.

    The operators with a name in ``not_compiled`` fail unless their images are present or can be pulled.
    """
    pool = ThreadPoolExecutor(1, thread_name_prefix="operators")
    under_way = {
        operator.name: pool.submit(prepare, connect(), operator, say, may_compile=operator.name not in not_compiled)
        for operator in operators
    }
    try:
        yield under_way
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        if not all(build.done() for build in under_way.values()):
            stop_builds()


def _prepare_operator(client: docker.DockerClient, operator: RealOperator, say: Say, *, may_compile: bool) -> Prepared:
    lock = load_lock()
    topology = load_topology()
    is_from_source = bool(lock.component(operator.components[0]).build[0].go_files)
    may_build = may_compile or not is_from_source or present_image(operator, lock, local_images(client)) is not None
    with tempfile.TemporaryDirectory(prefix="sim-operator-") as folder:
        _copy_manifests(client, lock, operator, Path(folder))
        objects = in_order(operator.objects(Path(folder)))
    references = {component_of(word, lock, topology): word for word in _possible_images(objects)}
    images = []
    for component in operator.components:
        reference = references.get(component, f"sim/{component}")
        if image := resolve_documented(client, topology, reference, say, is_trusted=True, may_build=may_build):
            exported(client, image.digest)
            images.append(image)
    return Prepared(operator, objects, images[0])


def for_cluster(prepared: Prepared, cluster: Cluster) -> Prepared:
    """Returns its objects, with what the tree that is rendered from the cluster's topology expects of the operator."""
    adapt = prepared.operator.on_platform
    if adapt is None:
        return prepared
    platform = ClusterPurpose(
        parse_topology(cluster.topology, "the cluster's topology"), ",".join(cluster.machine_addresses)
    )
    return replace(prepared, objects=in_order(adapt(list(prepared.objects), platform)))


def present_image(operator: RealOperator, lock: Lock, local: LocalImages) -> ResolvedImage | None:
    """Returns the image of its first component, if the engine has the images of all, pulled or built."""

    def present(component: str) -> ResolvedImage | None:
        pulled = filter(lock.component(component).is_repository_of, local.by_tag)
        return find_present(candidates(lock, component, next(pulled, "")), local, as_it_is=True)

    images = [present(component) for component in operator.components]
    return images[0] if all(images) else None


def _possible_images(objects: Sequence[Object]) -> Iterator[str]:
    """An operator takes the images of the pods that it creates as arguments."""
    for deployment in (found for found in objects if found["kind"] == DEPLOYMENTS.kind):
        for container in deployment["spec"]["template"]["spec"]["containers"]:
            yield from (argument.partition("=")[2] for argument in container.get("args", ()))
            yield container["image"]


def _copy_manifests(client: docker.DockerClient, lock: Lock, operator: RealOperator, folder: Path) -> None:
    """Copies its manifests from sim's build, which an image archive brings to a machine without a network.

    Else from the Go module.
    """
    component = operator.components[0]
    build = lock.component(component).build[0]
    if not build.go_files:
        return
    if built := resolve_present((component,), client=client, lock=lock).get(component):
        _copy_from_image(client, built.digest, [Path(file).name for file in build.go_files], folder)
        return
    try:
        copy_module_files(build, folder)
    except ImageUnavailableError as error:
        raise RigError(
            f"No manifests for {operator.product}: {error.reason}.",
            evidence=error.evidence,
            next_step="reach a Go module proxy, or sim images import FILE",
        ) from error


def _copy_from_image(client: docker.DockerClient, image: str, names: Sequence[str], folder: Path) -> None:
    container = client.api.create_container(image, labels=task_labels("manifests"), network_disabled=True)
    try:
        for name in names:
            chunks, _ = client.api.get_archive(container, f"/{name}")
            with tarfile.open(fileobj=io.BytesIO(b"".join(chunks))) as archive:
                file = archive.extractfile(name)
                (folder / name).write_bytes(file.read() if file else b"")
    finally:
        client.api.remove_container(container, force=True)
