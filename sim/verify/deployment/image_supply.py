"""Gets the images that the engine lacks, side by side: built, pulled, or else replaced by the stand-in."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

from sim.backends.containers.engine import connect
from sim.backends.images.building import new_stop, stop_builds
from sim.backends.images.own_build import build_image
from sim.backends.images.registry import Registries
from sim.backends.images.registry_errors import IS_ABSENT
from sim.backends.images.resolution import ImageUnavailableError
from sim.backends.kubernetes.documented_images import absent_images
from sim.backends.kubernetes.drilled import DrilledCluster
from sim.backends.kubernetes.nodes.images import prepare_for_nodes
from sim.backends.kubernetes.resources import NODES
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.servers.container import parse_image
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.deployment.adaptations import Supply
from sim.verify.events import operations as ops
from sim.verify.images import ImageOptions, can_be_pulled, images_of, needs_no_consent

T = TypeVar("T")
_AT_ONCE = 4
_NAMED = 3
_WORTH_A_LINE_S = 1.0


@dataclass(frozen=True, slots=True)
class _Obtained:
    """``built``: what runs for it. ``why_not``: why the engine still lacks it; ``option`` would change that."""

    built: str = ""
    why_not: str = ""
    option: str = ""
    evidence: str = ""
    build_failed: bool = False


@contextmanager
def images_under_way(context: Verification) -> Iterator[Future[Mapping[str, _Obtained]]]:
    """For ``context.once``: gets the workloads' images in the background, while sim's own cluster is made."""
    references = list(images_of(context.inventory, context.options.images))

    def prepare() -> Mapping[str, _Obtained]:
        obtained = _obtain(context, references)
        if not context.options.reuse:  # a kept cluster has its own server versions
            running = [obtained[each].built or each for each in references]
            _side_by_side(partial(prepare_for_nodes, connect(), say=context.say), running)
        return obtained

    pool = ThreadPoolExecutor(1, thread_name_prefix="images")
    under_way = pool.submit(prepare)
    try:
        yield under_way
    finally:
        pool.shutdown(wait=False)
        if not under_way.done():
            stop_builds()


def _obtain(context: Verification, references: Collection[str]) -> Mapping[str, _Obtained]:
    if not references:
        return {}
    registries = Registries(connect(), context.say, stop=new_stop())
    obtained = _Obtaining(registries, context.options.obtaining, context.say).all(references)
    return {each: obtained.get(each, _Obtained()) for each in references}


def _side_by_side(work: Callable[[str], T], references: Iterable[str]) -> list[T]:
    pool = ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="image")
    try:
        return list(pool.map(work, references))
    except KeyboardInterrupt:
        stop_builds()
        raise
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


def supply_for(
    context: Verification, cluster: DrilledCluster, inventory: Inventory, recorder: Recorder | None = None
) -> Supply:
    """Records each image that could not be had."""
    options, users = context.options, images_of(inventory, context.options.images)
    labels = frozenset(label for node in cluster.api.items(NODES) for label in node["metadata"]["labels"].items())
    if not cluster.capabilities.controls_nodes:  # those nodes pull for themselves
        named = {image: cluster.image_for(image) for image in users}
        why_not = dict.fromkeys(users, "the stand-in was asked for")
        return Supply(named, options.images, labels, why_not, options.storage_class)
    context.say(f"getting the images: {', '.join(users)}" if len(users) <= _NAMED else f"getting {len(users)} images")
    early = context.once(images_under_way).result() if recorder else {}
    late = _obtain(context, [each for each in users if each not in early])
    obtained = {image: early.get(image) or late[image] for image in users}
    built = {image: each.built for image, each in obtained.items() if each.built}
    running = [built.get(image, image) for image in users]
    images = dict(zip(running, _side_by_side(cluster.image_for, running), strict=True))
    for image, workloads in users.items():
        provided, found = images[built.get(image, image)], obtained[image]
        why = found.why_not if provided is None or found.build_failed else provided.reason
        if recorder and ((found.why_not and provided is None) or found.build_failed or IS_ABSENT.search(why)):
            for workload in workloads:
                recorder.record(
                    ops.IMAGE,
                    str(workload.id),
                    Outcome.FAILED,
                    image=image,
                    message=why,
                    evidence=found.evidence,
                    option=found.option,
                    is_absent=bool(IS_ABSENT.search(why)) and not _may_be_built_first(image, options.obtaining),
                    build_failed=found.build_failed,
                )
    why_not = {image: each.why_not for image, each in obtained.items() if each.why_not}
    return Supply(images, {**built, **options.images}, labels, why_not)


def obtain_images(context: Verification) -> dict[str, str]:
    """Before there is a cluster. Returns what ``Supply.chosen`` will be."""
    options = context.options
    obtained = _obtain(context, images_of(context.inventory, options.images))
    return {image: each.built for image, each in obtained.items() if each.built} | dict(options.images)


def _may_be_built_first(reference: str, options: ImageOptions) -> bool:
    """Skaffold and Tilt put a real name in the place of a bare one."""
    return reference in options.buildable or not re.search("[/:@]", reference)


@dataclass(slots=True)
class _Obtaining:
    registries: Registries
    options: ImageOptions
    say: Callable[[str], None]

    def all(self, references: Collection[str]) -> Mapping[str, _Obtained]:
        builds = [each for each in references if each in self.options.builds]
        absent = [each for each in absent_images(self.registries.client, references) if each not in builds]
        allowed = [each for each in absent if can_be_pulled(each) and (self.options.pull or needs_no_consent(each))]
        self.registries.expected = allowed
        obtained = {each: self._not_pulled(each) for each in absent if each not in allowed}
        pool = ThreadPoolExecutor(_AT_ONCE, thread_name_prefix="image")
        try:
            running = {each: pool.submit(self._build, each) for each in builds}
            running |= {each: pool.submit(self._pull, each) for each in allowed}
            for done, (image, result) in enumerate(running.items()):
                if wait([result], _WORTH_A_LINE_S).not_done:
                    self.say(f"getting images: {done} of {len(running)}; waiting for {image}")
                obtained[image] = result.result()
        finally:
            self.registries.stop.set()
            pool.shutdown(wait=False, cancel_futures=True)
        return obtained

    def _option(self, reference: str, otherwise: str) -> str:
        return "--build" if reference in self.options.buildable else otherwise

    def _not_pulled(self, reference: str) -> _Obtained:
        if can_be_pulled(reference):
            return _Obtained(
                why_not="it is pulled only with --pull or your confirmation", option=self._option(reference, "--pull")
            )
        return _Obtained(why_not="its name is not a valid image reference", option=self._option(reference, "--image"))

    def _pull(self, reference: str) -> _Obtained:
        image = parse_image(reference)
        try:
            self.registries.pull(f"{image.repository}@{image.digest}" if image.digest else reference)
        except ImageUnavailableError as error:
            return _Obtained("", f"it was not pulled: {error}", self._option(reference, "--image"), error.evidence)
        return _Obtained()

    def _build(self, reference: str) -> _Obtained:
        name = re.sub("[^a-z0-9]+", "-", parse_image(reference).name.lower()).strip("-") or "image"
        try:
            return _Obtained(build_image(self.registries.client, name, self.options.builds[reference], self.say)[0])
        except OSError as error:
            why, evidence = f"{error.filename}: {error.strerror}", ""
        except ImageUnavailableError as error:
            why, evidence = error.reason, error.evidence
        return _Obtained("", f"it was not built: {why}", "--image", evidence, build_failed=True)
