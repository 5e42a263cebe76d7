"""Prints the ticked checklists for a terminal of 80 columns."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.report.checklist.boxes import ChecklistPhase
from sim.documented.report.checklist.evidence import State, Ticked
from sim.support.wrapping import wrapped

SYMBOLS = {State.SHOWN: "✓", State.BROKEN: "✗", State.OPEN: "?", State.BY_HAND: "☐"}
TITLES = {
    ChecklistPhase.PRE_PRODUCTION: "Before production",
    ChecklistPhase.DEPLOYMENT: "At the deployment",
    ChecklistPhase.POST_DEPLOYMENT: "After the deployment",
}
LEGEND = "✓ met   ✗ not met   ? no evidence yet   ☐ manual check"
_INDENT = " " * 6


def checklist_text(ticked: Sequence[Ticked]) -> str:
    lines = []
    for phase in dict.fromkeys(each.box.phase for each in ticked):
        members = [each for each in ticked if each.box.phase is phase]
        shown = sum(each.state is State.SHOWN for each in members)
        lines += [f"{TITLES[phase]}: {shown} of {len(members)} met"]
        for each in members:
            lines += [f"  {SYMBOLS[each.state]} {each.box.text}", wrapped(each.why, _INDENT, _INDENT)]
        lines.append("")
    return "\n".join([*lines, LEGEND]) + "\n"
