"""``sim verify``: the user's own manifests, audited, compared with the topology, started and drilled."""

from __future__ import annotations

import os
import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import click

from sim.backends.kubernetes.shared.limits import LOCUST_IMAGE, Limits
from sim.checks.verify import acceptance
from sim.cli import context_options, options
from sim.cli.api_server import settings_option
from sim.cli.echoing import echo_text, text_columns
from sim.cli.output_file import write_output
from sim.cli.spinner import is_animated, say, spinner
from sim.cli.verify_baseline import baseline_of
from sim.cli.verify_images import image_options
from sim.cli.verify_topology import compared_with
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.manifests.units.finding import Unit
from sim.report.printable import one_line
from sim.report.verify import write
from sim.report.verify.causes_text import News
from sim.report.verify.model import Report, unit_rows
from sim.report.verify.terminal import View
from sim.report.write import new_run_directory, point_latest
from sim.result import Step
from sim.run.verify.context import LiveOptions, Verification
from sim.run.verify.sources import Sources
from sim.run.verify.verification import verify
from sim.support.decoding import UndecodableError, decode_text
from sim.support.project import find_project
from sim.support.waiting_text import without_time_left
from sim.support.wrapping import wrapped
from sim.topology.problems import suggest
from sim.verdict import Status

_FILE = click.Path(path_type=Path, dir_okay=False)
_EXISTING_FILE = click.Path(path_type=Path, dir_okay=False, exists=True)
_EXIT_CODES = {Status.PASS: EXIT_PASS, Status.FAIL: EXIT_PLATFORM_FAILED, Status.UNKNOWN: EXIT_UNKNOWN}
_LISTED_UNITS = 25
_TYPED = click.core.ParameterSource.COMMANDLINE
_REPEATED = {"paths", "values", "release", "namespace", "units", "only", "skip", "drills", "no_topology", "server"}
_COPIES = {form: file for form, (file, _) in write.WRITERS.items() if file != write.PAGE_FILE}


@click.command("verify")
@click.argument("paths", metavar="[PATH]...", nargs=-1, type=click.Path(path_type=Path))
@click.option("-f", "--values", multiple=True, type=_FILE, metavar="FILE", help="Values for Helm charts; repeatable.")
@click.option("--release", default="release-name", metavar="NAME", help="The name of the Helm release.")
@click.option("-n", "--namespace", default="", metavar="NAME", help="The namespace of objects that name none.")
@settings_option
@click.option(
    "--unit",
    "units",
    multiple=True,
    metavar="NAME",
    help="Of the units in a folder, verify only this one; repeatable. The live steps run on the first.",
)
@click.option(
    "--pull/--no-pull",
    default=None,
    help="Pull any image of the manifests and charts' dependencies, or nothing. Default: only official images.",
)
@click.option("--build", is_flag=True, help="Build the images that Compose or sim.toml pairs with a Dockerfile.")
@options.topology_option
@options.server_versions_option
@click.option("--no-topology", is_flag=True, help="Never compare with a topology: no step 2, and none of its rules.")
@click.option(
    "--env",
    "environment",
    default="",
    metavar="NAME",
    show_default="the one whose namespace or name the manifests have",
    help="The topology's environment to compare with.",
)
@click.option(
    "--only", multiple=True, metavar="STEPS", help="Run only these steps, by name or number: 1,2 or survives."
)
@click.option("--skip", multiple=True, metavar="STEPS", help="Leave these steps out.")
@click.option("--drills", multiple=True, metavar="NAMES", help="Step 5 runs only these drills: rollout,power-loss.")
@click.option(
    "--against",
    multiple=True,
    metavar="OLD",
    help="Report only what got worse or better than a Git revision, an earlier report or other paths (repeatable).",
)
@click.option(
    "--accepted",
    type=_EXISTING_FILE,
    metavar="FILE",
    show_default=acceptance.FILE,
    help="Accepted findings, with reasons.",
)
@click.option(
    "--fix", is_flag=True, help="Write fixes.patch for git apply into the report's folder, and prove it on a copy."
)
@click.option("--strict", is_flag=True, help="Warnings fail, too, and what was not checked is unknown.")
@click.option(
    "--server/--no-server",
    default=None,
    help="Ask a real API server in step 1. Default: if a later step runs, or its image is present.",
)
@click.option(
    "--image", "images", multiple=True, metavar="NAME=REF", help="Run REF for this workload or image; repeatable."
)
@click.option(
    "--url",
    default="",
    metavar="URL",
    help="Step 5 requests it, and step 6 load-tests it: http://web.shop:8080/products.",
)
@click.option("--locustfile", type=_EXISTING_FILE, metavar="FILE", help="Step 6 runs this Locust file against --url.")
@click.option(
    "--workers", type=click.IntRange(1, 100), metavar="N", help="Step 6 sends its load from N pods with Locust."
)
@context_options.context_options
@click.option(
    "--error-limit",
    type=click.FloatRange(0, 100),
    default=Limits().error_percent,
    show_default=True,
    metavar="PERCENT",
    help="With --context: stop and undo when more requests to undisturbed workloads fail.",
)
@click.option("--seed", type=click.IntRange(min=0), metavar="N", help="Repeat a run's random choices.")
@click.option("--keep", is_flag=True, help="Leave the cluster running.")
@click.option("--all", "everything", is_flag=True, help="Print every finding in full.")
@options.json_option
@click.option(
    "--report",
    "reports",
    type=click.Path(path_type=Path, file_okay=False),
    default=Path("reports/verify"),
    show_default=True,
    metavar="DIR",
    help="Where report folders go.",
)
@click.option("--junit", type=_FILE, metavar="FILE", help="Write the JUnit XML here, too.")
@click.option("--sarif", type=_FILE, metavar="FILE", help="Write the SARIF here, too.")
@click.option("--markdown", type=_FILE, metavar="FILE", help="Write the Markdown for a pull request here, too.")
def verify_manifests(**given: Any) -> int:
    """Verify your own manifests: a repository, or kustomizations, Helm charts, folders and files.

    In one folder sim finds the units, such as overlays and what Argo CD or Flux deploys. Several paths are one unit.

    \b
    1 accepted    the audit's rules, and a real API server's answers
    2 documented  the differences from the topology
    3 starts      on a cluster of its own or --context, workloads are Ready
    4 isolated    measured connections against policies and needs
    5 survives    no acknowledged write is lost when pods and nodes go
    6 fast        the servers' rates, and an HTTP load test

    Without PATH: those of the project (sim.toml).
    Steps 1 and 2 take seconds: --only 1,2. Exit code 1 means an error or a critical finding; with --against, that
    something got worse. See 'sim docs verify'.
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    if not given["paths"]:
        given["paths"], given["units"] = find_project().verify, given["units"] or find_project().units
    if not given["paths"]:
        raise BadInput("Name the manifests to verify.", next_step='sim verify PATH, or verify = ["PATH"] in sim.toml')
    given["pull"] = (find_project().pull or None) if given["pull"] is None else given["pull"]
    steps = chosen_steps(given["only"], given["skip"], has_topology=not given["no_topology"])
    _refuse_contradictions(given, steps)
    acceptances = _acceptances(given["accepted"])
    seed = secrets.randbelow(2**31) if given["seed"] is None else given["seed"]
    live = LiveOptions(
        seed,
        given["url"],
        given["locustfile"],
        given["keep"],
        options.named_images(given["images"]),
        given["workers"] or 0,
        objectives=find_project().objectives,
        drills=_chosen_drills(given, steps),
        urls=find_project().urls if Step.SURVIVES in steps else (),
    )
    sources = Sources(given["paths"], given["values"], given["release"], given["namespace"])
    sources = replace(sources, units=given["units"], settings=given["settings"], pull=bool(given["pull"]))
    with spinner("reading the manifests"):
        units = sources.read()
        _refuse_unusable(sources, units[0], live.url)
        compared = compared_with(given, units, steps)
        topology, environment = compared.topology, compared.environment
        steps = tuple(each for each in steps if topology or each is not Step.DOCUMENTED)
    _say_units(units, steps)
    if steps[-1].number > Step.DOCUMENTED.number and not (given["print_role"] or given["context_name"]):
        live = replace(live, obtaining=image_options(given, units[0].inventory))
    with _progress() as progress:
        if given["print_role"] or given["context_name"]:
            from sim.cli.verify_on_context import remit_for  # noqa: PLC0415 - slow to load

            shared = remit_for(given, units[0].inventory, steps, live)
            if shared is None:
                return EXIT_PASS
            live = replace(live, shared=shared)
        with (
            baseline_of(given["against"], sources, deploys=live.shared is None) as baseline,
            _report_folder(given["reports"]) as folder,
        ):
            context = Verification(units, topology, environment, steps, folder, progress, live)
            context.server, context.secrets = given["server"], sources.secrets(units)
            context.topology_text, context.documented = compared.text, compared.documented
            context.local_command = sources.command() + " --no-topology" * (topology is None)
            context.notes += [f"on {live.shared.consent}"] if live.shared else []
            context.notes += [f"step 5 ran only these drills: {', '.join(live.drills)}"] * bool(live.drills)
            heading = Report(
                tuple(map(str, sources.paths)),
                datetime.now(UTC).isoformat(timespec="seconds"),
                topology.name if topology else "",
                environment,
                seed,
                given["strict"],
                why_no_topology=compared.why_not,
            )
            report = verify(context, heading, acceptances, baseline, _news())
            report = _with_fixes(report, context, sources) if given["fix"] else report
            files = write.write_report(report, folder)
    point_latest(given["reports"], folder)
    if given["as_json"]:
        click.echo(files[write.JSON_FILE], nl=False)
    else:
        print_report(report, folder / write.PAGE_FILE, everything=given["everything"], command=_command(sources, given))
    for option, name in _COPIES.items():
        if given[option] is not None:
            write_output(given[option], files[name])
    if report.interrupted:
        raise KeyboardInterrupt
    return _EXIT_CODES[report.status]


def _with_fixes(report: Report, context: Verification, sources: Sources) -> Report:
    from sim.run.verify.fixing.fix import with_fixes  # noqa: PLC0415 - only --fix needs its libraries

    return report if report.interrupted else with_fixes(report, context, sources)


def _refuse_unusable(sources: Sources, unit: Unit, url: str) -> None:
    manifests = unit.manifests
    if not manifests.objects and not manifests.unread:
        raise BadInput(
            f"{', '.join(map(str, sources.paths))}: no Kubernetes objects.",
            evidence="; ".join(manifests.notes),
            next_step="name a kustomization, a Helm chart, a folder of manifests or a file",
        )
    if url:
        from sim.run.verify.live.http_load import target_of  # noqa: PLC0415 - slow to load

        target_of(url, unit.inventory)  # refused now, not after the drills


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


def _chosen_drills(given: dict[str, Any], steps: Sequence[Step]) -> tuple[str, ...]:
    names = tuple(dict.fromkeys(options.split_names(*given["drills"])))
    if not given["drills"]:
        return ()
    from sim.run.verify.drills.table import DRILLS  # noqa: PLC0415 - slow to load

    known = {each.option: each for each in DRILLS}
    if Step.SURVIVES not in steps:
        raise BadInput(
            "--drills is for step 5, which is left out.", next_step="add it to --only, or leave --drills out"
        )
    for name in names or ("",):
        if name not in known:
            raise BadInput(f"There is no drill {name!r}{suggest(name, known)}.", next_step=", ".join(known))
        if (given["context_name"] or given["print_role"]) and known[name].permissions is None:
            raise BadInput(
                f"The drill {name} runs only on a cluster of sim's own: it could harm yours.",
                next_step=f"leave out --context, or choose among {', '.join(n for n in known if known[n].permissions)}",
            )
    if "upgrade" in names and not given["against"]:
        raise BadInput("The drill upgrade needs an old side.", next_step="--against REVISION, or --against PATH")
    return names


def _refuse_contradictions(given: dict[str, Any], steps: Sequence[Step]) -> None:
    if (
        given["url"]
        and Step.FAST not in steps
        and (Step.SURVIVES not in steps or given["locustfile"] or given["workers"])
    ):
        raise BadInput("--url is for step 6, which is left out.", next_step="add it to --only, or leave --url out")
    if given["no_topology"] and (options.names_topology() or given["environment"]):
        raise BadInput("--no-topology contradicts --topology and --env.", next_step="leave one of them out")
    context_options.refuse_misuse(given["context_name"], ("keep",))
    if given["context_name"] and set(options.named_images(given["images"])) - {LOCUST_IMAGE}:
        raise BadInput(
            "--image does not work with --context: sim deploys nothing there.", next_step="leave out --image"
        )
    if given["build"] and (given["context_name"] or steps[-1].number <= Step.DOCUMENTED.number):
        raise BadInput("--build is for steps 3 to 6 on a cluster of sim's own.", next_step="leave out --build")
    if given["workers"] and not given["url"]:
        raise BadInput("--workers needs a Service to send requests to.", next_step="--url http://SERVICE")
    if given["locustfile"] and not given["url"]:
        raise BadInput("--locustfile needs a Service to run against.", next_step="--url http://SERVICE")
    for option in _COPIES:
        if given[option] is not None and not given[option].parent.is_dir():
            raise BadInput(f"--{option} {given[option]}: its folder does not exist.", next_step="create it")


def _acceptances(path: Path | None) -> list[acceptance.Acceptance]:
    file = path or Path(acceptance.FILE)
    if not file.is_file():
        return []
    try:
        return acceptance.parse_acceptances(decode_text(file.read_bytes()), str(file))
    except OSError as error:
        raise BadInput(f"{file} cannot be read ({error.strerror}).") from error
    except UndecodableError as error:
        raise BadInput(f"{file}:{error.line}: {error.message}.", next_step=error.next_step) from error


def _say_units(units: Sequence[Unit], steps: Sequence[Step]) -> None:
    if len(units) > 1:
        first = ", and the others on the first" * (steps[-1].number > Step.DOCUMENTED.number)
        rows = unit_rows(units)
        say(f"{len(units)} units. Steps 1 and 2 run on each{first}:")
        for row in rows[:_LISTED_UNITS]:
            say(wrapped(one_line(str(row))))
        if len(rows) > _LISTED_UNITS:
            say(f"  and {len(rows) - _LISTED_UNITS} more, which the report lists")


@contextmanager
def _report_folder(reports: Path) -> Iterator[Path]:
    """Removed again if nothing is written to it."""
    folder = new_run_directory(reports, datetime.now(UTC))
    try:
        yield folder
    finally:
        with suppress(OSError):
            folder.rmdir()


@contextmanager
def _progress() -> Iterator[Callable[[str], None]]:
    """One line that changes on a terminal; a line each in a log."""
    with spinner("reading the manifests") as shown:

        def progress(text: str) -> None:
            before = shown.text
            shown.show(one_line(text))
            if not is_animated() and without_time_left(before) != without_time_left(shown.text):
                say(shown.text)

        yield progress


def _news() -> Callable[[Report], None]:
    """On standard error, so that ``--json`` stays one document."""
    news = News(text_columns())

    def tell(so_far: Report) -> None:
        if text := news.text(so_far):
            say(text if is_animated() and not os.environ.get("NO_COLOR") else click.unstyle(text))

    return tell


def _command(sources: Sources, given: dict[str, Any]) -> str:
    """Repeats this verification; empty on the user's cluster. Other options are not printed: one may be a secret."""
    line = click.get_current_context()
    typed = {each.name for each in line.command.params if line.get_parameter_source(each.name or "") is _TYPED}
    if typed - _REPEATED:
        return "" if given["context_name"] else "the same command with"
    lists = {name: ",".join(options.split_names(*given[name])) for name in ("only", "skip", "drills") if given[name]}
    words = [sources.command(), *(f"--{name} {text}" for name, text in lists.items())]
    words += ["--no-topology"] * given["no_topology"]
    return " ".join(words + {True: ["--server"], False: ["--no-server"], None: []}[given["server"]])


def print_report(report: Report, page: Path, *, everything: bool, command: str = "") -> None:
    view = View(text_columns(), everything=everything, command=command)
    if report.notes:
        say(click.unstyle(view.notes(report)))
    echo_text(view.text(report, page))
