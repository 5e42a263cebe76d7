"""The ticked checklists as one page to print."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.report.checklist.evidence import State, Ticked
from sim.documented.report.checklist.text import LEGEND, SYMBOLS, TITLES
from sim.documented.report.pages import PAGES

_KINDS = {State.SHOWN: "pass", State.BROKEN: "fail", State.OPEN: "unknown", State.BY_HAND: "unknown"}


def render_checklist_html(ticked: Sequence[Ticked], platform: str, printed_on: str) -> str:
    phases = [
        (TITLES[phase], [each for each in ticked if each.box.phase is phase])
        for phase in dict.fromkeys(each.box.phase for each in ticked)
    ]
    return PAGES.write(
        "checklist.html.j2",
        platform=platform,
        printed_on=printed_on,
        phases=phases,
        symbols=SYMBOLS,
        kinds=_KINDS,
        legend=LEGEND,
    )
