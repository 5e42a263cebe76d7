"""What ``sim verify`` compares with: a revision, a report or paths for ``--against``, a report for ``--since``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from sim.errors import BadInput
from sim.report.folders import find_run
from sim.support.settings.project import find_project
from sim.verify.report.formats.document import JSON_FILE, stored_steps
from sim.verify.sources import Sources

if TYPE_CHECKING:
    from sim.verify.upgrade.baseline import Baseline


@contextmanager
def baseline_of(
    against: Sequence[str], sources: Sources, *, deploys: bool, is_complete: bool = False
) -> Iterator[Baseline | None]:
    """Yields what ``--against`` names. A revision is checked out for the time of the block. Raises BadInput."""
    if not against:
        yield None
        return
    from sim.verify.upgrade.baseline import Baseline  # noqa: PLC0415 - only --against needs the upgrade's modules
    from sim.verify.upgrade.revision import sources_at_revision  # noqa: PLC0415

    name = " ".join(against)
    project = find_project()
    # A deployment is not compared with itself: then that name is a branch's.
    is_deployment = name in project.deployments and name != sources.named.name
    if report := _named_report(against):
        yield Baseline(name, stored_runs=stored_steps(report))
    elif not deploys:
        raise BadInput("With --context, --against takes an earlier report: sim deploys nothing there.")
    elif len(against) == 1 and not (is_deployment or name == "-" or Path(name).exists()):
        with sources_at_revision(sources, name) as old:
            yield Baseline(name, sources=old, is_drilled_wholly=is_complete)
    else:
        yield Baseline(name, sources=sources.with_arguments(against, project), is_drilled_wholly=is_complete)


def earlier_report(since: Path | None, against: Sequence[str]) -> Path | None:
    """The folder that ``--since`` names, without links: this run will move ``latest``. Raises BadInput."""
    if since is None:
        return None
    if (stored := _stored_report(since)) is None:
        raise BadInput(
            f"--since {since}: {'it is not a report of sim verify' if since.exists() else 'it does not exist'}.",
            next_step="name a report's folder, such as reports/verify/latest, or omit --since for the first run",
        )
    if against and not _named_report(against):
        raise BadInput(
            "With --since, --against takes an earlier report: a revision or a path would be deployed in full.",
            next_step=f"--against {since}",
        )
    return stored.resolve().parent


def _named_report(against: Sequence[str]) -> Path | None:
    return _stored_report(Path(against[0])) if len(against) == 1 else None


def _stored_report(path: Path) -> Path | None:
    """The JSON file of the report that ``path`` names; None if that is no report of ``sim verify``."""
    with suppress(BadInput):
        path = find_run(path) / JSON_FILE
    if path.suffix != ".json" or not path.is_file():
        return None
    with suppress(OSError), path.open("rb") as file:
        return path if b'"sim-verify"' in file.read(100) else None
    return None
