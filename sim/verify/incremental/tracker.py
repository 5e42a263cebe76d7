"""Notes what a verification's live results depend on, and with ``--since`` narrows it to what has changed."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from sim.cluster.inspection.image_ids import image_ids
from sim.engine.images.offline import is_offline
from sim.engine.images.server_versions import chosen_versions
from sim.errors import SimError
from sim.result import Replacement, Step
from sim.support.object_id import ObjectId
from sim.verify.context import Verification
from sim.verify.deployment.image_supply import obtain_images
from sim.verify.deployment.operators.choice import may_create_workloads
from sim.verify.images import wanted_image
from sim.verify.incremental.choice import Choice
from sim.verify.incremental.digests import Digests, Images, Signer, code_digest, stable_objects
from sim.verify.incremental.earlier import DoubtError, Earlier
from sim.verify.incremental.relations import Relations
from sim.verify.observers.http.http_load import target_of
from sim.verify.options import LiveOptions
from sim.verify.report.model import Since
from sim.verify.saved.carried import Carried
from sim.verify.saved.inputs import Inputs
from sim.verify.scope import Scope
from sim.verify.sources import Sources
from sim.verify.steps.isolated import parts_of


@dataclass(frozen=True, slots=True)
class Narrowed:
    """What ``--since`` has decided. Without a ``scope`` everything runs, and ``since`` says why.

    ``replacements`` are the earlier run's, for a run without a cluster.
    """

    since: Since
    scope: Scope | None = None
    carried: Carried | None = None
    replacements: tuple[Replacement, ...] = ()

    def applied_to(self, context: Verification) -> Verification:
        """The verification within this scope. If that needs no cluster, step 1 asks an API server alone."""
        if self.scope and not self.scope.needs_cluster:
            return replace(context, scope=self.scope, server=context.server is not False)
        return replace(context, scope=self.scope)


class Tracker:
    """Records the inputs of a verification that has a live step, and compares them with an earlier run's.

    ``earlier``: the folder that ``--since`` names. Raises BadInput.
    """

    def __init__(self, context: Verification, sources: Sources, earlier: Path | None) -> None:
        self._context = context
        self._sources = sources
        self._earlier = earlier
        self._signer_of_variable = Signer.from_environment()
        self._relations = Relations(context.inventory, context.options.journeys)
        self._images: Images | None = None
        self._settings = _settings(context)
        self._code = code_digest()

    def narrow(self) -> Narrowed | None:
        """Decides what has to run again; None without ``--since``."""
        if self._earlier is None:
            return None
        narrowed = self._compared_with(self._earlier)
        self._context.say(str(narrowed.since))
        return narrowed

    def note_images(self, chosen: Mapping[str, str]) -> None:
        """Notes the images' ids when they are deployed: one may be rebuilt while the drills run."""
        if self._images is None and not self._why_untracked:
            with suppress(SimError):
                self._images = self._image_ids(chosen)

    def inputs(self) -> tuple[Inputs | None, str]:
        """The inputs to save with the report; or else why a later run cannot build on it."""
        if self._why_untracked:
            return None, self._why_untracked
        if self._images is None:
            return None, "that run deployed nothing"
        try:
            return self._inputs, ""
        except Exception as error:  # noqa: BLE001 - a defect here must not cost the report
            return None, f"that run could not record its inputs ({type(error).__name__})"

    @property
    def _why_untracked(self) -> str:
        options = self._context.options
        if not options.capabilities.controls_nodes:
            return "with --context, sim does not know what the cluster has changed"
        if options.reuse:
            return "with --reuse, a cluster has the data and Secrets of the runs before"
        if may_create_workloads(self._context.inventory):
            return "the manifests do not show what their operators create"
        return ""

    @cached_property
    def _sign(self) -> Signer:
        return self._signer_of_variable or Signer.from_key_file()

    @cached_property
    def _general_inputs(self) -> Inputs:
        """The inputs that every result depends on: sim's code and the settings."""
        settings = {name: self._sign(value) for name, value in self._settings.items()}
        return Inputs(self._context.folder.name, self._code, self._sign("key"), settings)

    @cached_property
    def _inputs(self) -> Inputs:
        context, inventory = self._context, self._context.inventory
        # Only a chart gives other Secrets each time that it is read.
        files = (Path(inventory.locate(secret).file) for secret, _ in inventory.of("Secret"))
        is_chart = any("templates" in file.parts for file in files)
        read_again = self._sources.read_like(context.units)[0].inventory if is_chart else inventory
        objects = stable_objects(inventory.objects, read_again.objects)
        parts = parts_of(context) if Step.ISOLATED in context.steps else {}
        return Digests(self._sign, self._relations, objects, self._images or {}, parts).added_to(self._general_inputs)

    def _image_ids(self, chosen: Mapping[str, str]) -> Images:
        """The id of each container's image, by workload. A CronJob that does not run has none."""
        cron_jobs = {cron_job.id for cron_job in self._context.cron_jobs}
        references = {
            workload_id: {
                container.name: wanted_image(workload, container, chosen)
                for container in workload.containers
                if workload_id.kind != "CronJob" or workload_id in cron_jobs
            }
            for workload_id, workload in self._relations.workloads.items()
        }
        ids = image_ids((image for images in references.values() for image in images.values()), self._context.say)
        return {
            workload_id: {container: ids[image] for container, image in images.items()}
            for workload_id, images in references.items()
        }

    def _compared_with(self, folder: Path) -> Narrowed:
        if self._why_untracked:
            return Narrowed(Since(folder.name, self._why_untracked))
        try:
            self._context.say(f"comparing with the run {folder.name}")
            return self._narrowed(Earlier.read(folder, self._general_inputs))
        except DoubtError as doubt:
            return Narrowed(Since(folder.name, str(doubt)))
        except SimError as error:  # the steps say more
            return Narrowed(Since(folder.name, f"sim could not compare: {error.what.removesuffix('.')}"))

    def _narrowed(self, earlier: Earlier) -> Narrowed:
        context, relations, options = self._context, self._relations, self._context.options
        self._images = self._image_ids(obtain_images(context))
        loaded = target_of(options.url, context.inventory).service.id if options.url else None
        scope = Choice(
            relations,
            self._images,
            earlier.inputs,
            self._inputs,
            earlier.results,
            earlier.repeats,
            steps=context.steps,
            drills=options.drills,
            loaded=loaded,
            objectives=options.objectives.keys(),
        ).scope()
        return Narrowed(
            since=Since(earlier.inputs.run, "", _names(scope.changed), _names(scope.drilled), _names(scope.started)),
            scope=scope,
            carried=earlier.carried(scope, relations, loaded),
            replacements=() if scope.needs_cluster else tuple(earlier.replacements),
        )


def _names(workloads: Iterable[ObjectId]) -> tuple[str, ...]:
    return tuple(sorted(map(str, workloads)))


def _settings(context: Verification) -> dict[str, object]:
    """The settings that the live results depend on, each under the name that a message gives it.

    An option that is not named here counts too, so a new one cannot be forgotten.
    """
    options = context.options
    locustfile = b""
    with suppress(OSError):  # step 6 says so
        locustfile = options.locustfile.read_bytes() if options.locustfile else b""
    named: dict[str, object] = {
        "its steps": [step for step in context.steps if step.number > Step.DOCUMENTED.number],
        "its topology": (context.topology_text, context.environment),
        "--drills": set(options.drills),
        "--workload": options.workloads,
        "its part": repr(options.left_out),
        "--complete": options.complete,
        "its URLs": (options.url, options.urls),
        "its journeys": repr(options.journeys),
        "its load": (locustfile.hex(), options.workers, repr(options.load)),
        "its objectives": options.objectives,
        "what may be pulled": (options.obtaining.pull, is_offline()),
        "its server versions": chosen_versions(),
    }
    # The seed chooses nothing that a result depends on. Images are compared by their ids, and supplies as objects.
    blank = LiveOptions()
    of_drills = ("drills", "workloads", "left_out", "complete", "urls", "journeys")
    named_above = (*of_drills, "url", "locustfile", "workers", "objectives", "load", "obtaining")
    harmless = ("seed", "keep", "purpose", "images", "supply", "shared", "deploy", "reuse", "shortens_delays", "jobs")
    others = replace(options, **{name: getattr(blank, name) for name in (*named_above, *harmless)})
    return named | {"its options": repr(others)}
