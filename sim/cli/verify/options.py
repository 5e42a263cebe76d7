"""The options of ``sim verify``: what the user has asked for, and how Click reads it."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

import click

from sim import acceptance
from sim.cli import context_options, options
from sim.cli.manifests.options import deployment_options
from sim.cli.terminal.consent import yes_option
from sim.cluster.shared.limits import RunLimits


@dataclass(frozen=True, slots=True, kw_only=True)
class VerifyOptions:
    """One field for each of Click's parameters below, whose help says what it means."""

    # The manifests
    paths: tuple[str, ...]
    values: tuple[Path, ...]
    release: str
    namespace: str
    settings: tuple[str, ...] = field(repr=False)
    units: tuple[str, ...]
    part: tuple[str, ...] = ()

    # Their images
    pull: bool | None
    build: bool
    images: tuple[str, ...]

    # What they are compared with
    topology_path: Path | None
    no_topology: bool
    environment: str
    against: tuple[str, ...]
    since: Path | None

    # What runs
    steps: tuple[str, ...]
    skip: tuple[str, ...]
    server: bool | None
    drills: tuple[str, ...]
    workloads: tuple[str, ...]
    complete: bool
    jobs: int | None
    shard: str | None
    minutes: float | None
    url: str
    locustfile: Path | None
    workers: int | None
    seed: int | None
    fix: bool

    # On sim's own cluster
    keep: bool
    reuse: bool
    stack: str = ""
    yes: bool = False

    # On the user's cluster
    context_name: str | None
    dry_run: bool
    print_role: bool
    disposable: tuple[str, ...]
    time_limit: float
    error_limit: float
    probe_image: str
    probe_user: int | None
    deploy: bool
    storage_class: str

    # The report
    accepted: Path | None
    strict: bool
    everything: bool
    as_json: bool
    reports: Path
    junit: Path | None
    sarif: Path | None
    markdown: Path | None

    @property
    def is_for_users_cluster(self) -> bool:
        return bool(self.context_name) or self.print_role

    @property
    def copies(self) -> dict[str, Path]:
        """Where copies of the report go, by their format."""
        paths = {"junit": self.junit, "sarif": self.sarif, "markdown": self.markdown}
        return {form: path for form, path in paths.items() if path is not None}


_MAX_MINUTES = 24 * 60
_MAX_JOBS = 16
_FILE = click.Path(path_type=Path, dir_okay=False)
_EXISTING_FILE = click.Path(path_type=Path, dir_okay=False, exists=True)
_OPTIONS = (
    deployment_options,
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
        "--steps",
        "--only",
        cls=options.RenamedOption,
        multiple=True,
        metavar="STEPS",
        help="Run only these steps, by name or number: 1,2 or survives.",
    ),
    click.option("--skip", multiple=True, metavar="STEPS", help="Skip these steps."),
    click.option(
        "--drills",
        multiple=True,
        metavar="NAMES",
        help="Run only these drills, also under step 6's load: rollout,power-loss,cronjobs. With none, step 5 only"
        " tries the journeys.",
    ),
    click.option(
        "--workload", "workloads", multiple=True, metavar="NAMES", help="Step 5 drills only these: web,shop/db."
    ),
    click.option(
        "--part", multiple=True, metavar="NAMES", help="Steps 3 to 6 start only these workloads and what they need."
    ),
    click.option(
        "--complete",
        is_flag=True,
        help="Drill every workload, also identical ones, in one group. Hold each fault in full, and keep the real"
        " readiness delays.",
    ),
    click.option(
        "--minutes",
        type=click.FloatRange(0, _MAX_MINUTES, min_open=True),
        metavar="N",
        help="Run the riskiest drills first, end them after about N minutes of the run, and list what was left. Time"
        " to spare goes to further pairs of faults.",
    ),
    click.option(
        "--jobs",
        type=click.IntRange(1, _MAX_JOBS),
        metavar="N",
        show_default="as many as pay off on this machine",
        help="Divide the drills among N copies of the deployment, each on a cluster of its own.",
    ),
    click.option(
        "--shard",
        metavar="I/N",
        help="Run only part I of N of the drills, for N machines; sim judge merges their folders.",
    ),
    click.option(
        "--against",
        multiple=True,
        metavar="OLD",
        help="Report only what got worse or better than a Git revision, an earlier report, another deployment"
        " or other paths (repeatable).",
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
        default=RunLimits().error_percent,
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
    click.option("--stack", default="", metavar="NAME", help="Use that stack of sim up PATH, with its data."),
    yes_option,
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


def options_of(*arguments: str) -> VerifyOptions:
    """The options that ``sim verify`` has with these arguments."""
    command = click.command()(verify_options(lambda: None))
    return VerifyOptions(**command.make_context("verify", list(arguments)).params)
