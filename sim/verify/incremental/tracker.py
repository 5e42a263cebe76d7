"""Notes what a verification's live results depend on, and with ``--since`` narrows it to what has changed."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path

from sim.backends.images.offline import is_offline
from sim.backends.images.server_versions import chosen_versions
from sim.backends.kubernetes.image_ids import image_ids
from sim.errors import SimError
from sim.result import Replacement, Step
from sim.verify.context import Verification
from sim.verify.deployment.image_supply import obtain_images
from sim.verify.images import wanted_image
from sim.verify.incremental.choice import Choice
from sim.verify.incremental.digests import Digests, Images, Signer, code_digest, stable_objects
from sim.verify.incremental.earlier import DoubtError, Earlier
from sim.verify.incremental.relations import Relations
from sim.verify.observers.http_load import target_of
from sim.verify.report.model import Since
from sim.verify.saved.carried import Carried
from sim.verify.saved.inputs import Inputs
from sim.verify.sources import Sources
from sim.verify.steps.isolated import parts_of


@dataclass(frozen=True, slots=True)
class Narrowed:
    """``replacements`` are the earlier run's, for a run without a cluster."""

    since: Since
    carried: Carried | None = None
    replacements: tuple[Replacement, ...] = ()


class Tracking:
    """For a verification with a live step. ``earlier``: the folder that ``--since`` names. Raises BadInput."""

    def __init__(self, context: Verification, sources: Sources, earlier: Path | None) -> None:
        self._context, self._sources, self._earlier = context, sources, earlier
        self._given, self._relations = Signer.of_variable(), Relations(context.inventory)
        self._images: Images | None = None
        self._settings, self._code = _settings(context), code_digest()
        if not self._why_untracked:
            context.supplied = self._note_images

    @cached_property
    def _sign(self) -> Signer:
        return self._given or Signer.of_user()

    @cached_property
    def _general(self) -> Inputs:
        settings = {name: self._sign(each) for name, each in self._settings.items()}
        return Inputs(self._context.folder.name, self._code, self._sign("key"), settings)

    @property
    def _why_untracked(self) -> str:
        options = self._context.options
        if options.shared or options.deploy:
            return "with --context, sim does not know what the cluster has changed"
        return "with --reuse, a cluster has the data and Secrets of the runs before" if options.reuse else ""

    def _note_images(self, chosen: Mapping[str, str]) -> None:
        """When they are deployed: one may be rebuilt while the drills run."""
        if self._images is None:
            with suppress(SimError):
                self._images = self._image_ids(chosen)

    def _image_ids(self, chosen: Mapping[str, str]) -> Images:
        wanted = {
            known: {each.name: wanted_image(workload, each, chosen) for each in workload.containers}
            for known, workload in self._relations.workloads.items()
        }
        ids = image_ids((each for own in wanted.values() for each in own.values()), self._context.say)
        return {known: {name: ids[each] for name, each in own.items()} for known, own in wanted.items()}

    def inputs(self) -> tuple[Inputs | None, str]:
        """For the report; or else why a later run cannot build on it."""
        if self._why_untracked or self._images is None:
            return None, self._why_untracked or "that run deployed nothing"
        try:
            return self._inputs, ""
        except Exception as error:  # noqa: BLE001 - a defect here must not cost the report
            return None, f"that run could not record its inputs ({type(error).__name__})"

    @cached_property
    def _inputs(self) -> Inputs:
        context, inventory = self._context, self._context.inventory
        # Only a chart gives other Secrets each time that it is read.
        is_chart = any("templates" in Path(inventory.locate(known).file).parts for known, _ in inventory.of("Secret"))
        again = self._sources.read_like(context.units)[0].inventory if is_chart else inventory
        objects = stable_objects(inventory.objects, again.objects)
        parts = parts_of(context) if Step.ISOLATED in context.steps else {}
        return Digests(self._sign, self._relations, objects, self._images or {}, parts).added_to(self._general)

    def narrow(self) -> Narrowed | None:
        """Sets the verification's scope. None without ``--since``."""
        narrowed = self._compared(self._earlier) if self._earlier else None
        if narrowed:
            self._context.say(str(narrowed.since))
        return narrowed

    def _compared(self, folder: Path) -> Narrowed:
        if self._why_untracked:
            return Narrowed(Since(folder.name, self._why_untracked))
        try:
            self._context.say(f"comparing with the run {folder.name}")
            return self._narrowed(Earlier.read(folder, self._general))
        except DoubtError as doubt:
            return Narrowed(Since(folder.name, str(doubt)))
        except SimError as error:  # the steps say more
            return Narrowed(Since(folder.name, f"sim could not compare: {error.what.removesuffix('.')}"))

    def _narrowed(self, earlier: Earlier) -> Narrowed:
        context, relations, options = self._context, self._relations, self._context.options
        self._images = self._image_ids(obtain_images(context))
        loaded = target_of(options.url, context.inventory).service.id if options.url else None
        scope = Choice(
            *(relations, self._images, earlier.inputs, self._inputs, earlier.results, earlier.repeats),
            steps=context.steps,
            drills=options.drills,
            loaded=loaded,
            objectives=options.objectives.keys(),
        ).scope()
        carried, context.scope = earlier.carried(scope, relations, loaded), scope
        changed, drilled, started = (tuple(sorted(map(str, e))) for e in (scope.changed, scope.drilled, scope.started))
        since = Since(earlier.inputs.run, "", changed, drilled, started)
        return Narrowed(since, carried, () if scope.needs_cluster else tuple(earlier.replacements))


def _settings(context: Verification) -> dict[str, object]:
    """An option that is not named here counts too, so a new one cannot be forgotten."""
    options, locustfile = context.options, b""
    with suppress(OSError):  # step 6 says so
        locustfile = options.locustfile.read_bytes() if options.locustfile else b""
    named: dict[str, object] = {
        "its steps": [each for each in context.steps if each.number > Step.DOCUMENTED.number],
        "its topology": (context.topology_text, context.environment),
        "--drills": set(options.drills),
        "--workload": options.workloads,
        "--complete": options.complete,
        "its URLs": (options.url, options.urls),
        "its load": (locustfile.hex(), options.workers),
        "its objectives": options.objectives,
        "what may be pulled": (options.obtaining.pull, is_offline()),
        "its server versions": chosen_versions(),
    }
    # The seed chooses nothing that a result depends on, and the images are compared by their ids.
    blank = type(options)()
    elsewhere = ("drills", "workloads", "url", "urls", "locustfile", "workers", "objectives", "obtaining", "complete")
    harmless = ("seed", "keep", "purpose", "images", "shared", "deploy", "reuse", "shortens_delays")
    others = replace(options, **{name: getattr(blank, name) for name in (*elsewhere, *harmless)})
    return named | {"its options": repr(others)}
