"""Gets the images that the engine lacks, side by side: built, pulled, or else replaced by the stand-in."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import TypeVar

from sim.cluster.documented_images import absent_images, still_to_pull
from sim.cluster.drilled import DrilledCluster, Provided, is_stand_in
from sim.cluster.nodes.images import prepare_for_nodes
from sim.cluster.resources import NODES
from sim.engine.connection import connect
from sim.engine.images.building import new_stop, stop_builds
from sim.engine.images.own_build import build_image
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import ImageUnavailableError
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.servers.discovered.container import parse_image
from sim.servers.stores import STORES
from sim.support.redaction import GATE
from sim.support.wording import Notice
from sim.verify.cluster.recorder import Recorder
from sim.verify.context import Verification
from sim.verify.deployment.adaptations import Supply
from sim.verify.events.start import ImageUnavailable
from sim.verify.images import ImageOptions, can_be_pulled, images_of, needs_no_consent

T = TypeVar("T")
_MAX_PARALLEL_PULLS = 4
_MAX_NAMED_IMAGES = 3
_PROGRESS_DELAY_S = 1.0


@dataclass(frozen=True, slots=True)
class _Obtained:
    """The outcome of getting one image.

    ``built``: what runs for it. ``why_not``: why the engine still lacks it; ``option`` would change that.
    """

    built: str = ""
    why_not: str = ""
    option: str = ""
    evidence: str = ""
    build_failed: bool = False
    has_no_substitute: bool = False
    is_absent: bool = False
    """Its registry has answered that it does not have it."""


@contextmanager
def images_under_way(context: Verification) -> Iterator[Future[Mapping[str, _Obtained]]]:
    """For ``context.once``: gets the workloads' images in the background, while sim's own cluster is made."""
    cron_jobs = () if context.options.why_no_cron_jobs else context.cron_jobs
    references = list(images_of(context.inventory, context.options.images, cron_jobs))

    def prepare() -> Mapping[str, _Obtained]:
        obtained = _obtain(context, references)
        if not context.options.reuse:  # a kept cluster has its own server versions
            running = [obtained[image].built or image for image in references if not obtained[image].has_no_substitute]
            _map_in_parallel(partial(prepare_for_nodes, connect(), say=context.say), running)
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
    options = context.options.obtaining
    options = replace(options, builds={**options.builds, **context.supplies.builds})
    obtained = dict(_ImageFetcher(registries, options, context.say).obtain(references))
    for image, why in _beyond_own_builds(context.inventory):
        if (missing := obtained.get(image)) and missing.why_not and not missing.has_no_substitute:
            obtained[image] = replace(missing, why_not=f"{why}, and {missing.why_not}", has_no_substitute=True)
    return {image: obtained.get(image, _Obtained()) for image in references}


def _beyond_own_builds(inventory: Inventory) -> Iterator[tuple[str, str]]:
    """The images of which a container needs more than sim's build of that server has, each with the reason."""
    for container in (container for workload in inventory.workloads for container in workload.containers):
        name = parse_image(container.image).name
        for recipe in (store.image for store in STORES.values() if store.image and name in store.images):
            if why := recipe.cannot_run(container):
                yield container.image, why


def _map_in_parallel(work: Callable[[str], T], references: Iterable[str]) -> list[T]:
    pool = ThreadPoolExecutor(_MAX_PARALLEL_PULLS, thread_name_prefix="image")
    try:
        return list(pool.map(work, references))
    except KeyboardInterrupt:
        stop_builds()
        raise
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


def supply_for(
    context: Verification,
    cluster: DrilledCluster,
    inventory: Inventory,
    recorder: Recorder | None = None,
    *,
    with_cron_jobs: bool = False,
) -> Supply:
    """Gets the inventory's images, and returns what the cluster has. Records each image that is not available."""
    options = context.options
    users = images_of(inventory, options.images, context.cron_jobs if with_cron_jobs else ())
    labels = _node_labels(cluster)
    if not cluster.capabilities.controls_nodes:  # those nodes pull for themselves
        return Supply(
            images={image: cluster.image_for(image) for image in users},
            chosen=options.images,
            node_labels=labels,
            why_not=dict.fromkeys(users, "the stand-in was asked for"),
            storage_class=options.storage_class,
        )
    context.say(_progress_line(users))
    early = context.once(images_under_way).result() if recorder or with_cron_jobs else {}
    obtained = _obtain_the_rest(context, users, early)
    built = _built_images(obtained)
    running = [built.get(image, image) for image in users if not obtained[image].has_no_substitute]
    images = dict(zip(running, _map_in_parallel(cluster.image_for, running), strict=True))
    if recorder:
        for image, workloads in users.items():
            if failure := _failure(image, obtained[image], images.get(built.get(image, image)), options.obtaining):
                for workload in workloads:
                    recorder.record(replace(failure, target=str(workload.id)))
    why_not = {image: outcome.why_not for image, outcome in obtained.items() if outcome.why_not}
    return Supply(images=images, chosen={**built, **options.images}, node_labels=labels, why_not=why_not)


def _node_labels(cluster: DrilledCluster) -> frozenset[tuple[str, str]]:
    return frozenset(label for node in cluster.api.items(NODES) for label in node["metadata"]["labels"].items())


def _progress_line(references: Collection[str]) -> str:
    if len(references) <= _MAX_NAMED_IMAGES:
        return f"getting the images: {', '.join(references)}"
    return f"getting {len(references)} images"


def _obtain_the_rest(
    context: Verification, references: Collection[str], early: Mapping[str, _Obtained]
) -> dict[str, _Obtained]:
    """Gets the images that are not among ``early``, and returns the outcomes of all."""
    late = _obtain(context, [image for image in references if image not in early])
    return {**early, **late}


def _built_images(obtained: Mapping[str, _Obtained]) -> dict[str, str]:
    return {image: outcome.built for image, outcome in obtained.items() if outcome.built}


def _failure(
    image: str, obtained: _Obtained, provided: Provided | None, options: ImageOptions
) -> ImageUnavailable | None:
    """The event, without its target, if the image is missing, did not build, or is absent from its registry."""
    is_missing = provided is None and bool(obtained.why_not)
    if not (is_missing or obtained.build_failed or obtained.is_absent):
        return None
    return ImageUnavailable(
        target="",
        outcome=Outcome.FAILED,
        image=image,
        message=obtained.why_not,
        evidence=obtained.evidence,
        option=obtained.option,
        is_absent=obtained.is_absent and not _may_be_built_first(image, options),
        build_failed=obtained.build_failed,
    )


def obtain_images(context: Verification) -> dict[str, str]:
    """Gets the images before there is a cluster. Returns what ``Supply.chosen`` will be."""
    options = context.options
    obtained = _obtain(context, images_of(context.inventory, options.images, context.cron_jobs))
    return _built_images(obtained) | dict(options.images)


def expected_stand_ins(context: Verification) -> set[str]:
    """The images that are neither there nor to be pulled or built."""
    options, references = context.options.obtaining, images_of(context.inventory, context.options.images)
    absent = (image for image in absent_images(connect(), references) if image not in options.builds)
    return {*filter(is_stand_in, references), *(image for image in absent if not _may_be_pulled(image, options))}


def _may_be_pulled(reference: str, options: ImageOptions) -> bool:
    return can_be_pulled(reference) and (options.pull or needs_no_consent(reference))


def obtain_late(context: Verification, references: Collection[str]) -> dict[str, str]:
    """Pulls images that only running pods have revealed. Returns for each why it was not pulled, or nothing."""
    return {image: obtained.why_not for image, obtained in _obtain(context, references).items()}


def _may_be_built_first(reference: str, options: ImageOptions) -> bool:
    """Whether the user may build the image before deploying. Skaffold and Tilt replace a bare name by a real one."""
    return reference in options.buildable or not re.search("[/:@]", reference)


@dataclass(slots=True)
class _ImageFetcher:
    registries: Registries
    options: ImageOptions
    say: Callable[[str], None]

    def obtain(self, references: Collection[str]) -> Mapping[str, _Obtained]:
        builds = [image for image in references if image in self.options.builds]
        absent = [image for image in absent_images(self.registries.client, references) if image not in builds]
        allowed = [image for image in absent if _may_be_pulled(image, self.options)]
        # sim's own build may run for these, which must not hide that a tag does not exist.
        servers = [image for image in still_to_pull(self.registries.client, references) if image not in builds]
        self.registries.expected = [*allowed, *servers]
        obtained = {image: self._explain_not_pulled(image) for image in absent if image not in allowed}
        obtained |= self._build_and_pull(builds, [*allowed, *servers])
        return {image: outcome for image, outcome in obtained.items() if outcome.is_absent or image not in servers}

    def _build_and_pull(self, builds: Iterable[str], pulls: Iterable[str]) -> dict[str, _Obtained]:
        obtained = {}
        pool = ThreadPoolExecutor(_MAX_PARALLEL_PULLS, thread_name_prefix="image")
        try:
            running = {image: pool.submit(self._build, image) for image in builds}
            running |= {image: pool.submit(self._pull, image) for image in pulls}
            for done, (image, result) in enumerate(running.items()):
                if wait([result], _PROGRESS_DELAY_S).not_done:
                    self.say(f"getting images: {done} of {len(running)}; waiting for {image}")
                obtained[image] = result.result()
        finally:
            self.registries.stop.set()
            pool.shutdown(wait=False, cancel_futures=True)
        return obtained

    def _option(self, reference: str, otherwise: str) -> str:
        return "--build" if reference in self.options.buildable else otherwise

    def _explain_not_pulled(self, reference: str) -> _Obtained:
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
            option = self._option(reference, "--image")
            return _Obtained(
                why_not=f"it was not pulled: {error}", option=option, evidence=error.evidence, is_absent=error.is_absent
            )
        return _Obtained()

    def _build(self, reference: str) -> _Obtained:
        name = re.sub("[^a-z0-9]+", "-", parse_image(reference).name.lower()).strip("-") or "image"
        try:
            built = build_image(self.registries.client, name, self.options.builds[reference], self.say)[0]
            return _Obtained(built=built)
        except OSError as error:
            why, evidence = f"{error.filename}: {error.strerror}", ""
        except ImageUnavailableError as error:
            why, evidence = error.reason, error.evidence
        # The report comes minutes later.
        warning = ": ".join([f"warning: {name} was not built", why, *evidence.splitlines()[-1:]])
        self.say(Notice(GATE.redact(warning)))
        return _Obtained(why_not=f"it was not built: {why}", option="--image", evidence=evidence, build_failed=True)
