"""The options of ``sim verify`` that do not go together. Each function raises BadInput."""

from __future__ import annotations

import math
from collections.abc import Sequence

from sim.cli import context_options
from sim.cli.options import named_images, names_topology
from sim.cli.verify.options import VerifyOptions
from sim.cluster.shared.limits import LOCUST_IMAGE
from sim.errors import BadInput
from sim.result import Step, has_live_step


def refuse_contradictions(options: VerifyOptions, steps: Sequence[Step]) -> None:
    _refuse_unused_url(options, steps)
    if options.no_topology and (names_topology() or options.environment):
        raise BadInput("--no-topology contradicts --topology and --env.", next_step="omit one of them")
    _refuse_misuse_of_deploy(options, steps)
    _refuse_misuse_of_since(options)
    _refuse_misuse_of_jobs(options)
    _refuse_misuse_of_shard(options, steps)
    _refuse_misuse_of_minutes(options, steps)
    context_options.refuse_misuse(options.context_name, ("keep", "reuse", "stack"))
    if options.stack and options.against:
        raise BadInput("--against needs clusters of its own.", next_step="omit --stack")
    _refuse_unused_images(options, steps)
    _refuse_load_without_url(options)
    for form, path in options.copies.items():
        if not path.parent.is_dir():
            raise BadInput(f"--{form} {path}: its folder does not exist.", next_step="create it")


def _refuse_unused_url(options: VerifyOptions, steps: Sequence[Step]) -> None:
    is_for_load = bool(options.locustfile or options.workers)
    is_used = Step.FAST in steps or (Step.SURVIVES in steps and not is_for_load)
    if options.url and not is_used:
        raise BadInput("--url is for step 6, which is skipped.", next_step="add it to --steps, or omit --url")


def _refuse_misuse_of_deploy(options: VerifyOptions, steps: Sequence[Step]) -> None:
    if not options.deploy:
        if options.storage_class:
            raise BadInput("--storage-class is for --deploy.", next_step="add --context NAME --deploy")
        return
    if options.context_name is None and not options.print_role:
        raise BadInput("--deploy needs a cluster, and sim never uses the current context.", next_step="--context NAME")
    if not has_live_step(steps):
        raise BadInput("Steps 1 and 2 deploy nothing.", next_step="add a later step, or omit --deploy")
    for flag, is_set, why in (
        ("--keep", options.keep, "sim leaves nothing in your cluster"),
        ("--reuse", options.reuse, "sim leaves nothing in your cluster"),
        ("--build", options.build, "your nodes pull the images"),
        ("--disposable", bool(options.disposable), "sim changes only the namespaces that it creates"),
    ):
        if is_set:
            raise BadInput(f"{flag} does not work with --deploy: {why}.", next_step=f"omit {flag}")


def _refuse_misuse_of_since(options: VerifyOptions) -> None:
    for flag, is_set, why in (
        ("--workload", bool(options.workloads), "each chooses the workloads to drill"),
        ("--reuse", options.reuse, "a kept cluster has the data and Secrets of earlier runs"),
    ):
        if options.since and is_set:
            raise BadInput(f"--since does not work with {flag}: {why}.", next_step="omit one of them")


def _refuse_misuse_of_jobs(options: VerifyOptions) -> None:
    for flag, is_set, why in (
        ("--context", options.is_for_users_cluster, "each copy needs a cluster of its own"),
        ("--reuse", options.reuse, "a new copy would lack the data of the kept cluster"),
    ):
        if options.jobs not in {None, 1} and is_set:
            raise BadInput(f"--jobs {options.jobs} does not work with {flag}: {why}.", next_step="omit --jobs")


def _refuse_misuse_of_shard(options: VerifyOptions, steps: Sequence[Step]) -> None:
    if options.shard is None:
        return
    if Step.SURVIVES not in steps:
        raise BadInput("--shard divides the drills of step 5, which is skipped.", next_step="omit --shard")
    for flag, is_set, why in (
        ("--context", options.is_for_users_cluster, "the shards would disrupt the same workloads at once"),
        ("--against", bool(options.against), "a comparison needs all results of both versions"),
        ("--fix", options.fix, "a patch is made for all findings together"),
        ("--since", bool(options.since), "each shard would carry over the others' results"),
    ):
        if is_set:
            raise BadInput(f"--shard does not work with {flag}: {why}.", next_step="omit one of them")


def _refuse_misuse_of_minutes(options: VerifyOptions, steps: Sequence[Step]) -> None:
    if options.minutes is None:
        return
    if math.isnan(options.minutes):
        raise BadInput("--minutes is not a number.", next_step="such as --minutes 10")
    if Step.SURVIVES not in steps:
        raise BadInput("--minutes limits the drills of step 5, which is skipped.", next_step="omit --minutes")
    for flag, is_set, why in (
        ("--context", options.is_for_users_cluster, "--time-limit is for your cluster"),
        ("--shard", options.shard is not None, "the shards must run every drill between them"),
    ):
        if is_set:
            raise BadInput(f"--minutes does not work with {flag}: {why}.", next_step="omit one of them")


def _refuse_unused_images(options: VerifyOptions, steps: Sequence[Step]) -> None:
    if options.context_name and not options.deploy and set(named_images(options.images)) - {LOCUST_IMAGE}:
        raise BadInput("--image does not work with --context: sim deploys nothing there.", next_step="omit --image")
    if options.build and (options.context_name or not has_live_step(steps)):
        raise BadInput("--build is for steps 3 to 6 on sim's own cluster.", next_step="omit --build")


def _refuse_load_without_url(options: VerifyOptions) -> None:
    if options.workers and not options.url:
        raise BadInput("--workers needs a Service to send requests to.", next_step="--url http://SERVICE")
    if options.locustfile and not options.url:
        raise BadInput("--locustfile needs a Service to run against.", next_step="--url http://SERVICE")
