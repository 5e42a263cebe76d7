"""The options of ``sim verify``, and which of them do not go together."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from sim.backends.kubernetes.shared.limits import LOCUST_IMAGE, Limits
from sim.cli import context_options, options
from sim.cli.api_server import settings_option
from sim.errors import BadInput
from sim.manifests.discover.clusters import clusters_of
from sim.manifests.discover.inventory import Inventory
from sim.result import Step
from sim.topology.object_id import ObjectId
from sim.topology.problems import suggest
from sim.verify.checks import acceptance
from sim.verify.checks.repeats import names_of, shortest_name
from sim.verify.report import write

_LISTED = 20
_FILE = click.Path(path_type=Path, dir_okay=False)
_EXISTING_FILE = click.Path(path_type=Path, dir_okay=False, exists=True)
COPIES = {form: file for form, (file, _) in write.WRITERS.items() if file != write.PAGE_FILE}
_OPTIONS = (
    click.argument("paths", metavar="[PATH]...", nargs=-1, type=click.Path(path_type=Path)),
    click.option(
        "-f", "--values", multiple=True, type=_FILE, metavar="FILE", help="Values for Helm charts; repeatable."
    ),
    click.option("--release", default="release-name", metavar="NAME", help="The name of the Helm release."),
    click.option("-n", "--namespace", default="", metavar="NAME", help="The namespace for objects that have none."),
    settings_option,
    click.option(
        "--unit",
        "units",
        multiple=True,
        metavar="NAME",
        help="Verify only this unit of the folder; repeatable. The live steps run on the first.",
    ),
    click.option(
        "--pull/--no-pull",
        default=None,
        help="Pull all images and chart dependencies, or nothing. Default: only official images.",
    ),
    click.option("--build", is_flag=True, help="Build the images that Compose or sim.toml pairs with a Dockerfile."),
    options.topology_option,
    options.server_versions_option,
    click.option(
        "--no-topology", is_flag=True, help="Never compare with a topology: no step 2, and none of its rules."
    ),
    click.option(
        "--env",
        "environment",
        default="",
        metavar="NAME",
        show_default="the one whose namespace or name the manifests have",
        help="The topology's environment to compare with.",
    ),
    click.option(
        "--only", multiple=True, metavar="STEPS", help="Run only these steps, by name or number: 1,2 or survives."
    ),
    click.option("--skip", multiple=True, metavar="STEPS", help="Skip these steps."),
    click.option("--drills", multiple=True, metavar="NAMES", help="Step 5 runs only these drills: rollout,power-loss."),
    click.option(
        "--workload", "workloads", multiple=True, metavar="NAMES", help="Step 5 drills only these: web,shop/db."
    ),
    click.option(
        "--complete",
        is_flag=True,
        help="Drill every workload, also identical ones, and keep the real readiness delays.",
    ),
    click.option(
        "--against",
        multiple=True,
        metavar="OLD",
        help="Report only what got worse or better than a Git revision, an earlier report or other paths (repeatable).",
    ),
    click.option(
        "--since",
        type=click.Path(path_type=Path),
        metavar="REPORT",
        help="Steps 3 to 6 test only what changed since that report, and its clients. Other results are carried over.",
    ),
    click.option(
        "--accepted",
        type=_EXISTING_FILE,
        metavar="FILE",
        show_default=acceptance.FILE,
        help="The file of accepted findings.",
    ),
    click.option(
        "--fix", is_flag=True, help="Write fixes.patch for git apply into the report's folder, and prove it on a copy."
    ),
    click.option("--strict", is_flag=True, help="Warnings fail, too, and what was not checked is UNKNOWN."),
    click.option(
        "--server/--no-server",
        default=None,
        help="Validate with a real API server in step 1. Default: if a later step runs, or its image is present.",
    ),
    click.option(
        "--image", "images", multiple=True, metavar="NAME=REF", help="Run REF for this workload or image; repeatable."
    ),
    click.option(
        "--url",
        default="",
        metavar="URL",
        help="Step 5 requests it, and step 6 load-tests it: http://web.shop:8080/products.",
    ),
    click.option(
        "--locustfile", type=_EXISTING_FILE, metavar="FILE", help="Step 6 runs this Locust file against --url."
    ),
    click.option(
        "--workers", type=click.IntRange(1, 100), metavar="N", help="Step 6 sends its load from N pods with Locust."
    ),
    context_options.context_options,
    click.option(
        "--deploy",
        is_flag=True,
        help="With --context: deploy the manifests there, into new namespaces without egress, and remove them again.",
    ),
    click.option("--storage-class", default="", metavar="NAME", help="With --deploy: the StorageClass of every PVC."),
    click.option(
        "--error-limit",
        type=click.FloatRange(0, 100),
        default=Limits().error_percent,
        show_default=True,
        metavar="PERCENT",
        help="With --context: stop and undo when more requests to undisturbed workloads fail.",
    ),
    click.option("--seed", type=click.IntRange(min=0), metavar="N", help="Repeat a run's random choices."),
    click.option("--keep", is_flag=True, help="Leave the cluster running."),
    click.option(
        "--reuse",
        is_flag=True,
        help="Use the cluster that --keep has left for these manifests, if there is one: only what changed restarts.",
    ),
    click.option("--all", "everything", is_flag=True, help="Print every finding in full."),
    options.json_option,
    click.option(
        "--report",
        "reports",
        type=click.Path(path_type=Path, file_okay=False),
        default=Path("reports/verify"),
        show_default=True,
        metavar="DIR",
        help="Where report folders go.",
    ),
    click.option("--junit", type=_FILE, metavar="FILE", help="Write the JUnit XML here, too."),
    click.option("--sarif", type=_FILE, metavar="FILE", help="Write the SARIF here, too."),
    click.option("--markdown", type=_FILE, metavar="FILE", help="Write the Markdown for a pull request here, too."),
)


def verify_options(command: options.Command) -> options.Command:
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def chosen_steps(only: Sequence[str], skip: Sequence[str], *, has_topology: bool) -> tuple[Step, ...]:
    """Raises BadInput for an unknown step, and if none is left."""
    known = {name: step for step in Step for name in (step.value, str(step.number))}

    def named(given: Sequence[str]) -> set[Step]:
        names = options.split_names(*given)
        for name in names:
            if name not in known:
                steps = ", ".join(f"{step.number} or {step}" for step in Step)
                raise BadInput(f"There is no step {name!r}{suggest(name, known)}.", next_step=steps)
        return {known[name] for name in names}

    left = (named(only) or set(Step)) - named(skip) - (set() if has_topology else {Step.DOCUMENTED})
    if not left:
        raise BadInput("No step is left to run.", next_step="other --only or --skip; step 2 needs a topology")
    return tuple(step for step in Step if step in left)


def chosen_drills(given: dict[str, Any], steps: Sequence[Step]) -> tuple[str, ...]:
    names = tuple(dict.fromkeys(options.split_names(*given["drills"])))
    if not given["drills"]:
        return ()
    from sim.verify.drills.table import DRILLS  # noqa: PLC0415 - slow to load

    known = {each.option: each for each in DRILLS}
    if Step.SURVIVES not in steps:
        raise BadInput("--drills is for step 5, which is skipped.", next_step="add it to --only, or omit --drills")
    for name in names or ("",):
        if name not in known:
            raise BadInput(f"There is no drill {name!r}{suggest(name, known)}.", next_step=", ".join(known))
        if (given["context_name"] or given["print_role"]) and not given["deploy"] and known[name].permissions is None:
            raise BadInput(
                f"The drill {name} runs only on sim's own cluster: it could harm yours.",
                next_step=f"omit --context, or choose among {', '.join(n for n in known if known[n].permissions)}",
            )
    if "upgrade" in names and not given["against"]:
        raise BadInput("The drill upgrade needs an old version.", next_step="--against REVISION, or --against PATH")
    return names


def chosen_workloads(given: dict[str, Any], steps: Sequence[Step], inventory: Inventory) -> frozenset[ObjectId]:
    """With the monitors of a server, such as its Sentinels. Raises BadInput."""
    if not given["workloads"]:
        return frozenset()
    if Step.SURVIVES not in steps:
        raise BadInput("--workload is for step 5, which is skipped.", next_step="add it to --only")
    ids, chosen = [each.id for each in inventory.workloads if not each.runs_to_completion], set[ObjectId]()
    for name in options.split_names(*given["workloads"]) or ("",):
        if not (meant := [each for each in ids if name in names_of(each)]):
            known = [shortest_name(each, ids) for each in ids]
            raise BadInput(
                f"There is no workload {name!r} to drill{suggest(name, known)}.", next_step=", ".join(known[:_LISTED])
            )
        chosen.update(meant)
    watched = (each for each in clusters_of(inventory) if each.server.workload.id in chosen)
    return frozenset(chosen | {one.workload.id for each in watched for one in each.watchers})


def refuse_contradictions(given: dict[str, Any], steps: Sequence[Step]) -> None:
    if (
        given["url"]
        and Step.FAST not in steps
        and (Step.SURVIVES not in steps or given["locustfile"] or given["workers"])
    ):
        raise BadInput("--url is for step 6, which is skipped.", next_step="add it to --only, or omit --url")
    if given["no_topology"] and (options.names_topology() or given["environment"]):
        raise BadInput("--no-topology contradicts --topology and --env.", next_step="omit one of them")
    _refuse_misuse_of_deploy(given, steps)
    _refuse_misuse_of_since(given)
    context_options.refuse_misuse(given["context_name"], ("keep", "reuse"))
    if given["context_name"] and not given["deploy"] and set(options.named_images(given["images"])) - {LOCUST_IMAGE}:
        raise BadInput("--image does not work with --context: sim deploys nothing there.", next_step="omit --image")
    if given["build"] and (given["context_name"] or steps[-1].number <= Step.DOCUMENTED.number):
        raise BadInput("--build is for steps 3 to 6 on sim's own cluster.", next_step="omit --build")
    if given["workers"] and not given["url"]:
        raise BadInput("--workers needs a Service to send requests to.", next_step="--url http://SERVICE")
    if given["locustfile"] and not given["url"]:
        raise BadInput("--locustfile needs a Service to run against.", next_step="--url http://SERVICE")
    for option in COPIES:
        if given[option] is not None and not given[option].parent.is_dir():
            raise BadInput(f"--{option} {given[option]}: its folder does not exist.", next_step="create it")


def _refuse_misuse_of_deploy(given: dict[str, Any], steps: Sequence[Step]) -> None:
    if not given["deploy"]:
        if given["storage_class"]:
            raise BadInput("--storage-class is for --deploy.", next_step="add --context NAME --deploy")
        return
    if given["context_name"] is None and not given["print_role"]:
        raise BadInput("--deploy needs a cluster, and sim never uses the current context.", next_step="--context NAME")
    if steps[-1].number <= Step.DOCUMENTED.number:
        raise BadInput("Steps 1 and 2 deploy nothing.", next_step="add a later step, or omit --deploy")
    for name, why in (
        ("keep", "sim leaves nothing in your cluster"),
        ("reuse", "sim leaves nothing in your cluster"),
        ("build", "your nodes pull the images"),
        ("disposable", "sim changes only the namespaces that it creates"),
    ):
        if given[name]:
            raise BadInput(f"--{name} does not work with --deploy: {why}.", next_step=f"omit --{name}")


def _refuse_misuse_of_since(given: dict[str, Any]) -> None:
    for name, option, why in (
        ("workloads", "--workload", "each chooses the workloads to drill"),
        ("reuse", "--reuse", "a kept cluster has the data and Secrets of earlier runs"),
    ):
        if given["since"] and given[name]:
            raise BadInput(f"--since does not work with {option}: {why}.", next_step="omit one of them")
