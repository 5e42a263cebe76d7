"""``sim verify``: the user's own manifests, audited, compared with the topology, started and drilled."""

from __future__ import annotations

import os
import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from sim.cli import options
from sim.cli.output_file import write_output
from sim.cli.spinner import say, spinner
from sim.cli.verify_baseline import baseline_of, earlier_report
from sim.cli.verify_images import image_options
from sim.cli.verify_options import (
    COPIES,
    chosen_drills,
    chosen_steps,
    chosen_workloads,
    refuse_contradictions,
    verify_options,
)
from sim.cli.verify_output import (
    deploying_command,
    kept_cluster_text,
    next_command,
    print_report,
    say_units,
    showing_progress,
    telling_news,
)
from sim.cli.verify_topology import compared_with
from sim.errors import EXIT_PASS, EXIT_PLATFORM_FAILED, EXIT_UNKNOWN, BadInput
from sim.manifests.discover.inventory import Inventory
from sim.manifests.units.finding import Unit
from sim.report.write import new_run_directory, point_latest
from sim.result import Step
from sim.support.decoding import UndecodableError, decode_text
from sim.support.project import Project, find_project
from sim.verdict import Status
from sim.verify.checks import acceptance
from sim.verify.context import LiveOptions, Verification
from sim.verify.pipeline import verify
from sim.verify.report import write
from sim.verify.report.model import Report
from sim.verify.sources import Sources

if TYPE_CHECKING:
    from sim.verify.incremental.tracker import Tracking

_EXIT_CODES = {Status.PASS: EXIT_PASS, Status.FAIL: EXIT_PLATFORM_FAILED, Status.UNKNOWN: EXIT_UNKNOWN}


@click.command("verify")
@verify_options
def verify_manifests(**given: Any) -> int:
    """Verify your own manifests: a repository, or kustomizations, Helm charts, folders and files.

    In one folder sim finds the units, such as overlays and what Argo CD or Flux deploys. Several paths are one unit.

    \b
    1 accepted    the audit's rules, and a dry run on a real API server
    2 documented  the differences from the topology
    3 starts      workloads become Ready, on a local cluster or with --context
    4 isolated    connections, measured against the NetworkPolicies
    5 survives    drills: no acknowledged write is lost when pods fail
    6 fast        the servers' write rates, and an HTTP load test

    Without PATH, sim verifies the paths in sim.toml.
    Steps 1 and 2 take seconds: --only 1,2. Exit code 1 means an error or a critical finding; with --against, that
    something got worse. See 'sim docs verify'; 'sim docs RULE' explains a finding.
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    _add_the_projects_settings(given)
    steps = chosen_steps(given["only"], given["skip"], has_topology=not given["no_topology"])
    refuse_contradictions(given, steps)
    project = _project_of(given["paths"][0])
    acceptances, earlier = _acceptances(given["accepted"], project), earlier_report(given["since"], given["against"])
    seed = secrets.randbelow(2**31) if given["seed"] is None else given["seed"]
    live = LiveOptions(
        seed,
        given["url"],
        given["locustfile"],
        given["keep"],
        options.named_images(given["images"]),
        given["workers"] or 0,
        objectives=project.objectives,
        drills=chosen_drills(given, steps),
        urls=project.urls if Step.SURVIVES in steps else (),
        complete=given["complete"] or bool(given["workloads"]),
        # A cluster that stays, or that is upgraded, has the manifests' own probes.
        shortens_delays=not any(given[each] for each in ("complete", "keep", "reuse", "against", "context_name")),
    )
    sources = Sources(given["paths"], given["values"], given["release"], given["namespace"])
    sources = replace(sources, units=given["units"], settings=given["settings"], pull=bool(given["pull"]))
    with spinner("reading the manifests"):
        units = sources.read()
        _refuse_unusable(sources, units[0], live.url)
        compared = compared_with(given, units, steps)
        topology, environment = compared.topology, compared.environment
        steps = tuple(each for each in steps if topology or each is not Step.DOCUMENTED)
    say_units(units, steps)
    drilled, purpose = chosen_workloads(given, steps, units[0].inventory), f"{sources.base}: {sources.command()}"
    live = replace(live, workloads=drilled, reuse=given["reuse"], purpose=purpose)
    command, elsewhere = deploying_command(sources, given), ""
    if steps[-1].number > Step.DOCUMENTED.number and not (given["print_role"] or given["context_name"]):
        from sim.cli.verify_elsewhere import kind_commands  # noqa: PLC0415 - slow to load

        elsewhere = kind_commands(command.text)
        live = live if elsewhere else replace(live, obtaining=image_options(given, units[0].inventory, project))
    with showing_progress() as progress:
        if (placed := _on_context(given, units[0].inventory, steps, live, progress)) is None:
            return EXIT_PASS
        live = placed
        with (
            baseline_of(given["against"], sources, deploys=live.shared is None) as baseline,
            _report_folder(given["reports"]) as folder,
        ):
            context = Verification(units, topology, environment, steps, folder, progress, live)
            context.server, context.secrets = False if elsewhere else given["server"], sources.secrets(units)
            context.topology_text, context.documented = compared.text, compared.documented
            context.local_command = sources.command() + " --no-topology" * (topology is None)
            context.notes += _notes_on(live)
            heading = Report(
                tuple(map(str, sources.paths)),
                datetime.now(UTC).isoformat(timespec="seconds"),
                topology.name if topology else "",
                environment,
                seed,
                given["strict"],
                why_no_topology=compared.why_not,
                command=command,
            )
            tracking = None if elsewhere else _tracking(context, sources, earlier)
            report = verify(context, heading, acceptances, baseline, telling_news(), tracking=tracking)
            report = _with_fixes(report, context, sources) if given["fix"] else report
            files = write.write_report(report, folder)
    point_latest(given["reports"], folder)
    if given["as_json"]:
        click.echo(files[write.JSON_FILE], nl=False)
    else:
        print_report(
            report, folder / write.PAGE_FILE, everything=given["everything"], command=next_command(sources, given)
        )
    if after := elsewhere or (
        context.kept_cluster and kept_cluster_text(context.kept_cluster, context.inventory, report)
    ):
        say(f"\n{after}")
    for option, name in COPIES.items():
        if given[option] is not None:
            write_output(given[option], files[name])
    if report.interrupted:
        raise KeyboardInterrupt
    return _EXIT_CODES[report.status]


def _add_the_projects_settings(given: dict[str, Any]) -> None:
    if not given["paths"]:
        given["paths"], given["units"] = find_project().verify, given["units"] or find_project().units
    if not given["paths"]:
        raise BadInput("Name the manifests to verify.", next_step='sim verify PATH, or verify = ["PATH"] in sim.toml')
    given["pull"] = (find_project().pull or None) if given["pull"] is None else given["pull"]


def _project_of(path: Path) -> Project:
    """For what describes the manifests. Consent, such as ``pull``, comes from the current folder's settings alone."""
    own = find_project()
    return own if own.file or not os.path.exists(path) else find_project(path)  # noqa: PTH110 - never raises


def _on_context(
    given: dict[str, Any], inventory: Inventory, steps: Sequence[Step], live: LiveOptions, say: Callable[[str], None]
) -> LiveOptions | None:
    """With what may be done in a cluster of the user's. None once ``--print-role`` or ``--dry-run`` has answered."""
    if given["deploy"]:
        from sim.cli.verify_deploy import site_for  # noqa: PLC0415 - slow to load

        site = site_for(given, inventory, say)
        return replace(live, deploy=site) if site else None
    if given["print_role"] or given["context_name"]:
        from sim.cli.verify_on_context import remit_for  # noqa: PLC0415 - slow to load

        shared = remit_for(given, inventory, steps, live)
        return replace(live, shared=shared) if shared else None
    return live


def _notes_on(live: LiveOptions) -> Iterator[str]:
    if live.shared:
        yield f"on {live.shared.consent}"
    if live.deploy:
        yield f"deployed to context {live.deploy.context}"
    if live.drills:
        yield f"step 5 ran only these drills: {', '.join(live.drills)}"
    if live.workloads:
        yield f"step 5 drilled only these workloads: {', '.join(sorted(each.name for each in live.workloads))}"


def _tracking(context: Verification, sources: Sources, earlier: Path | None) -> Tracking | None:
    if context.steps[-1].number <= Step.DOCUMENTED.number:
        context.notes += ["--since changes nothing for steps 1 and 2: they always run in full"] * bool(earlier)
        return None
    from sim.verify.incremental.tracker import Tracking  # noqa: PLC0415 - slow to load

    return Tracking(context, sources, earlier)


def _with_fixes(report: Report, context: Verification, sources: Sources) -> Report:
    from sim.verify.fixes.fix import with_fixes  # noqa: PLC0415 - only --fix needs its libraries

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
        from sim.verify.observers.http_load import target_of  # noqa: PLC0415 - slow to load

        target_of(url, unit.inventory)  # refused now, not after the drills


def _acceptances(path: Path | None, project: Project) -> list[acceptance.Acceptance]:
    file = path or Path(acceptance.FILE)
    if not (path or file.is_file()) and project.file:
        file = Path(os.path.relpath(project.file.with_name(acceptance.FILE)))
    if not file.is_file():
        return []
    try:
        return acceptance.parse_acceptances(decode_text(file.read_bytes()), str(file))
    except OSError as error:
        raise BadInput(f"{file} cannot be read ({error.strerror}).") from error
    except UndecodableError as error:
        raise BadInput(f"{file}:{error.line}: {error.message}.", next_step=error.next_step) from error


@contextmanager
def _report_folder(reports: Path) -> Iterator[Path]:
    """Removed again if nothing is written to it."""
    folder = new_run_directory(reports, datetime.now(UTC))
    try:
        yield folder
    finally:
        with suppress(OSError):
            folder.rmdir()
