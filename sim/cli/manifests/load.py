"""``sim load`` on a stack of manifests."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace

from sim.cli.terminal.spinner import spinner
from sim.cli.verify.plan import project_of
from sim.develop.load import flows_of, send_mix
from sim.develop.opening import open_manifests
from sim.documented.load.journeys import parse_mix
from sim.errors import BadInput
from sim.load.open_loop import Segment
from sim.load.samples import LoadReport
from sim.report.printable import printable
from sim.support.redaction import GATE
from sim.support.settings.project import find_project


def load_manifests(
    stack_id: str, segment: Segment, *, mix: str | None, users: int | None, seed: int
) -> tuple[LoadReport, list[str]]:
    """Returns the report, and the kinds of request that were planned."""
    stack = open_manifests(stack_id, only_started=True)
    sources = stack.deployment.sources
    project = project_of(sources.base / sources.folder) if sources else find_project()
    with spinner("trying the journeys and paths") as progress, flows_of(stack, project) as flows:
        if not flows:
            raise BadInput(f"Stack {stack_id} has no journey, and no path that answers.", next_step="sim docs journeys")
        equal = dict.fromkeys(flows, 1.0)
        shares = equal if mix is None else parse_mix(mix, equal)
        progress.show(f"{segment.rate_per_s:g} requests a second for {segment.duration_s:g} s; Ctrl-C stops it")
        report = send_mix(flows, shares, segment, random.Random(seed), users)  # noqa: S311 - reproducible, not secret
    errors: Counter[str] = Counter()
    for reason, count in report.errors.items():
        errors[printable(GATE.redact(reason))] += count
    return replace(report, errors=errors), [name for name, share in shares.items() if share]
