"""Writes a report's files."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path

from sim.errors import RigError
from sim.manifests.units.draft import DRAFT_FILE
from sim.support.gated_output import write_gated
from sim.verify.report.formats.document import JSON_FILE, render_json
from sim.verify.report.formats.junit import render_junit
from sim.verify.report.formats.markdown import render_markdown
from sim.verify.report.formats.sarif import render_sarif
from sim.verify.report.model import DRAFTS_FILE, Report
from sim.verify.report.supplied import SUPPLY_FILE


def _render_page(report: Report) -> str:
    from sim.verify.report.formats.page import render_page  # noqa: PLC0415 - slow to load, and sim audit writes none

    return render_page(report)


PAGE_FILE = "index.html"
JUNIT_FILE = "junit.xml"
SARIF_FILE = "findings.sarif"
MARKDOWN_FILE = "summary.md"
WRITERS: Mapping[str, tuple[str, Callable[[Report], str]]] = {
    "junit": (JUNIT_FILE, render_junit),
    "sarif": (SARIF_FILE, render_sarif),
    "markdown": (MARKDOWN_FILE, render_markdown),
    "html": (PAGE_FILE, _render_page),
}
"""Each format, by the name of its option: its file in the report's folder, and its writer."""


def write_report(report: Report, folder: Path) -> dict[str, str]:
    """Writes each format into the folder, and returns the text of each file by its name. Raises RigError."""
    files = {JSON_FILE: render_json(report, folder), **{file: write(report) for file, write in WRITERS.values()}}
    if report.journey_drafts:
        files[DRAFTS_FILE] = report.journey_drafts
    if report.supply_draft:
        files[SUPPLY_FILE] = report.supply_draft
    if report.deployments_draft:
        files[DRAFT_FILE] = report.deployments_draft
    try:
        for name, text in files.items():
            write_gated(folder / name, text)
    except OSError as error:
        raise RigError(
            f"the report could not be written to {folder} ({error.strerror}).", next_step="free some disk space"
        ) from error
    return files
