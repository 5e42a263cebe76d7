"""Starts or updates a stack of manifests as step 3 does."""

from __future__ import annotations

import tempfile
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path

from sim.cluster.drilled import Provided, is_stand_in
from sim.cluster.inspection.health import holds_updates_back
from sim.cluster.lifecycle import open_cluster
from sim.cluster.nodes.copies import NodeCopies
from sim.cluster.resources import PODS, Object, namespace_of, uid_of
from sim.develop.ephemeral.data_files import files_at_risk, may_have_data
from sim.develop.ephemeral.pod_files import PodFiles
from sim.develop.ephemeral.start_files import record_start_files
from sim.develop.generated_values import settle_values, with_kept_values
from sim.develop.opening import finish_restart
from sim.develop.resuming import resume, settle_files
from sim.develop.risks import Consent, pods_ended_by_change, risks_of_change
from sim.develop.saved import (
    SavedDeployment,
    describe_deployment,
    load_deployment,
    save_deployment,
    with_earlier_versions,
)
from sim.develop.stack import ManifestStack
from sim.develop.workloads import Workloads
from sim.engine.connection import connect
from sim.errors import BadInput, SimError
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.manifests.discover.supplied import BUILT_IMAGES
from sim.manifests.units.finding import Unit
from sim.report.redacted_results import redacted_results
from sim.result import Step
from sim.stacks.saved import active_faults, checkpoints, cluster_state, freshness
from sim.stacks.saved.checkpoints import FIRST_START
from sim.support.log_excerpts import error_lines
from sim.support.object_id import ObjectId
from sim.support.redaction import GATE
from sim.support.wording import Say
from sim.topology.plan.resolver import server_called
from sim.verdict import Status
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.rollout import has_old_pods
from sim.verify.cluster.view import controller_of, owner_of
from sim.verify.context import Hooks, RunState, Verification
from sim.verify.deployment.adaptations import mapping_at
from sim.verify.deployment.deploy import deployed
from sim.verify.deployment.reuse import Earlier
from sim.verify.events.start import ApplyRejected, ImageUnavailable, Start
from sim.verify.options import LiveOptions
from sim.verify.report.supply_draft import settling_lines
from sim.verify.sources import Sources
from sim.verify.steps.results import judged

_FIRST_ERRORS = 3


@dataclass(frozen=True, slots=True)
class Started:
    """``notes`` are free of secrets."""

    stack: ManifestStack
    notes: Sequence[str]


@contextmanager
def started_stack(
    sources: Sources,
    units: Sequence[Unit],
    options: LiveOptions,
    say: Say,
    consent: Consent = lambda _risks: None,
    *,
    required_names: Collection[str] = (),
) -> Iterator[Started]:
    """Yields ``options.stack``, also if some workloads did not start. Without ``options.keep`` it is then removed.

    Raises BadInput before it applies anything if one of the ``required_names`` is that of no workload.
    """
    refuse_unreadable(units[0], sources)
    if cluster_state.is_kept(options.stack):
        resume(options.stack, say)
        units = with_kept_values(options.stack, sources, units)
    hooks = keeping_hooks(Hooks(on_progress=say, is_for_developer=True), sources, consent, options)
    with tempfile.TemporaryDirectory(prefix="sim-") as folder:
        live = replace(with_last_builds(options), reuse=cluster_state.is_kept(options.stack))
        context = verification_of(sources, units, Step.STARTS, live, hooks, Path(folder))
        _refuse_unknown(required_names, context.inventory)
        with context.state.resources:
            context.once(deployed)
            yield Started(ManifestStack(options.stack), list(map(GATE.redact, dict.fromkeys(context.state.notes))))


def with_last_builds(options: LiveOptions) -> LiveOptions:
    """Returns them with what was last built for their stack, in place of the images that they do not build or name."""
    if not options.stack or not cluster_state.is_kept(options.stack):
        return options
    built = load_deployment(options.stack).built
    kept = {image: built[image] for image in built.keys() - options.obtaining.builds.keys()}
    return replace(options, images={**kept, **options.images})


def refuse_unreadable(unit: Unit, sources: Sources) -> None:
    """What a broken file had would be deleted from the stack."""
    broken = [failure for failure in unit.manifests.failures if not failure.doubtful and failure.names != frozenset()]
    if broken or not (unit.inventory.workloads or unit.inventory.operated):
        evidence = "; ".join(f"{each.location.file}:{each.location.line}: {each.message}" for each in broken[:3])
        what = "Not all manifests can be read." if broken else f"{unit.name} has no workload."
        raise BadInput(what, evidence=evidence, next_step=f"{sources.command()} --steps 1")


def _refuse_unknown(names: Collection[str], inventory: Inventory) -> None:
    """What an operator creates has its names only once it runs."""
    if not names or inventory.operated:
        return
    provided = [(workload.id, _all_provided(workload)) for workload in inventory.workloads]
    plan = Workloads(SavedDeployment(objects=list(inventory.objects.items()), provided=provided)).plan(subnet="")
    for name in names:
        server_called(name, plan)


def _all_provided(workload: Workload) -> dict[str, Provided]:
    return {container.name: Provided() for container in workload.containers}


def verification_of(  # noqa: PLR0917 - the fields that have no default
    sources: Sources, units: Sequence[Unit], step: Step, options: LiveOptions, hooks: Hooks, folder: Path
) -> Verification:
    return Verification(
        units=units[:1],
        steps=(step,),
        folder=folder,
        options=options,
        server=False,
        local_command=sources.command(),
        topology=None,
        environment="",
        documented=lambda _unit: None,
        hooks=hooks,
        state=RunState(),
    )


def keeping_hooks(hooks: Hooks, sources: Sources, consent: Consent, options: LiveOptions) -> Hooks:
    """Adds those with which a cluster that stays becomes a stack, and a developer's data is not lost unasked.

    ``options`` are the user's own, without :func:`with_last_builds`.
    """
    read_again = cache(lambda: sources.read()[0].inventory.objects)
    before = SavedDeployment(objects=(), provided=())
    new_builds: dict[str, str] = {}
    old_pods: list[Object] = []

    def on_images_supplied(chosen: Mapping[str, str]) -> None:
        of_workloads = (image for image in chosen.keys() - options.images.keys() if not image.startswith(BUILT_IMAGES))
        new_builds.update({image: chosen[image] for image in of_workloads})

    def before_update(earlier: Earlier) -> None:
        nonlocal before
        platform, stack_id = earlier.platform, earlier.file.parent.name
        if earlier.objects:
            before = load_deployment(stack_id)
            platform.view.done_jobs = before.done_jobs()
        if not hooks.is_for_developer:  # sim up has done that when it resumed the stack
            finish_restart(stack_id)
        _heal_faults(platform, stack_id)
        old_pods.extend(platform.cluster.api.items(PODS))
        if not cluster_state.developed_in(stack_id):
            return
        earlier.withheld |= _lost_images(earlier)
        if risks := _risks_of_update(earlier, Workloads(before), old_pods):
            consent(risks)

    def on_deployed(context: Verification, platform: Deployed) -> None:
        assert platform.cluster.kept  # noqa: S101 - only then is it called
        unapplied = {subject: GATE.redact(why) for subject, why in _unapplied(platform).items()}
        failures = _failures(context, platform) | unapplied
        # The image that sim up is given takes the place of a build. A verification only tries one.
        given = options.images if hooks.is_for_developer else {}
        built = {image: build for image, build in before.built.items() if image not in given} | new_builds
        saved = replace(
            describe_deployment(platform),
            sources=sources,
            built=built,
            failures=failures,
            supply_draft=GATE.redact(settling_lines(list(platform.recorder.history), platform.inventory))
            if failures
            else "",
            unapplied=frozenset(unapplied),
            left_out=options.left_out,
        )
        save_deployment(platform.cluster.kept.id, with_earlier_versions(saved, before))
        if options.stack and (options.keep or cluster_state.developed_in(options.stack)):
            _record_start_files(platform, options.stack, old_pods)
        try:
            with platform.symptoms.while_frozen():
                _checkpoint_what_is_new(ManifestStack(platform.cluster.kept.id, only_started=True))
        except SimError as error:
            platform.note(f"sim reset has no checkpoint of what is new: {error.what} {error.evidence}")

    settle = partial(settle_values, read_again=read_again)
    return replace(
        hooks,
        on_images_supplied=on_images_supplied,
        settle_values=settle,
        before_update=before_update,
        on_deployed=on_deployed,
    )


def _heal_faults(platform: Deployed, stack_id: str) -> None:
    """Those of ``sim fault``, which are not the manifests' doing."""
    if active_faults.load(stack_id):
        stack = ManifestStack(stack_id)
        for fault in active_faults.heal(stack_id, stack.engine, lambda _: True, stack.wait_ready):
            platform.note(f"healed first: {fault.fault} of {', '.join(fault.targets)}")


def _risks_of_update(earlier: Earlier, workloads: Workloads, pods: Sequence[Object]) -> list[str]:
    """What the manifests show, and what the pods have."""
    new = earlier.after_update(earlier.platform.applied)
    kept = earlier.unwanted_but_kept(new)
    old = {name: body for name, body in earlier.objects.items() if name not in kept}
    ending = list(pods_ended_by_change(workloads, old, new, pods))
    files = files_at_risk(open_cluster(earlier.file.parent.name), ending, replaced=True)
    return [*risks_of_change(workloads, old, new), *files]


def _record_start_files(platform: Deployed, stack_id: str, old_pods: Sequence[Object]) -> None:
    """Without the record, their times tell them from data."""
    running = open_cluster(stack_id)
    owners = {(workload.namespace, *controller_of(workload)) for workload in platform.workloads}
    with suppress(SimError):
        pods = [pod for pod in running.api.items(PODS) if (namespace_of(pod), *owner_of(pod)) in owners]
        files = PodFiles(running.api, NodeCopies(connect(), running.cluster))
        record_start_files(stack_id, files, list(filter(may_have_data, pods)), set(map(uid_of, old_pods)))


def _lost_images(earlier: Earlier) -> dict[ObjectId, str]:
    """A stand-in in the place of a program that has run would be Ready, and hide a mistyped tag or a failed build."""
    lost = {}
    events = ImageUnavailable.all_in(earlier.platform.recorder.history)
    unbuilt = {
        event.target: f"{event.image}: {event.message}\n{event.evidence}" for event in events if event.build_failed
    }
    for workload in earlier.platform.workloads:
        pod = mapping_at(earlier.objects.get(str(workload.id)), *workload.path)
        ran = {each["name"] for each in pod.get("containers", ()) if not is_stand_in(each["image"])}
        for container in workload.containers:
            if container.name in ran and not earlier.platform.provided[workload.id].get(container.name):
                unavailable = f"its image {container.image} is not available. Add --build, --pull or --image"
                lost[workload.id] = unbuilt.get(str(workload.id), unavailable).strip()
    return lost


def _unapplied(platform: Deployed) -> dict[str, str]:
    rejections = ApplyRejected.all_in(platform.recorder.history)
    unapplied = {event.target: event.message for event in rejections if not event.no_operator}
    for workload in platform.workloads:
        live = platform.view.controller(workload)
        if has_old_pods(live) and holds_updates_back(live):
            unapplied[str(workload.id)] = (
                "It is paused, or its updateStrategy keeps the old pods until you delete them."
            )
    return unapplied


def _failures(context: Verification, platform: Deployed) -> dict[str, str]:
    """Step 3's diagnosis of each workload that is not up, and of each image that was not built."""
    down = {event.target for event in Start.all_in(platform.recorder.history) if event.outcome is not Outcome.OK}
    down |= {event.target for event in ImageUnavailable.all_in(platform.recorder.history) if event.build_failed}
    failures = dict.fromkeys(sorted(down), "")
    results = judged(Step.STARTS, context, finished=True) if down else ()
    for result in redacted_results(results):
        if result.subject in down and result.status is not Status.PASS:
            lines = (result.message, *result.evidence, result.fix and f"Fix: {result.fix}")
            failures[result.subject] += "".join(f"{line}\n" for line in lines if line)
    for workload in (workload for workload in platform.workloads if str(workload.id) in down):
        cause, subject = platform.cause(workload), str(workload.id)
        log = GATE.redact("\n".join(platform.log_lines(workload, cause.pod, cause.container, previous=cause.previous)))
        # A supervisor's last words, such as gunicorn's, bury the error in the user's code.
        buried = (line for line in error_lines(log)[:_FIRST_ERRORS] if line.strip() not in failures[subject])
        failures[subject] += "".join(f"Earlier in its log: {line}\n" for line in buried)
    return {subject: text.strip() or "It is not ready." for subject, text in failures.items()}


def _checkpoint_what_is_new(stack: ManifestStack) -> None:
    """A stack of release 0.6 keeps the record of its first start. Data that is not its own is no first state."""
    settle_files(stack.id)
    has_record = freshness.is_recorded(stack.id, "") and FIRST_START not in checkpoints.names(stack.id)
    if not has_record and not (freshness.unreturned_data(stack.id) or freshness.unfinished_restart(stack.id)):
        stack.checkpoints.take_running(FIRST_START, only_what_is_new=True)
