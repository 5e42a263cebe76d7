"""A whole run as strips that stretch to any width: its phases, those of each track, and the cores' load."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from markupsafe import Markup

from sim.report.charts.svg import box, element, ticks
from sim.verify.report.time_spent import PHASE_LABELS, PhaseSpan, Total, critical_path, note_on_tracks, totals_of

_WIDTH = 1000.0
_HEIGHT = 30.0
_MARGIN = 5.0


@dataclass(frozen=True, slots=True)
class RunTimeline:
    ticks_s: Sequence[float]
    strips: Sequence[tuple[str, Markup]]
    totals: Sequence[Total]
    note: str


def run_timeline(spans: Sequence[PhaseSpan]) -> RunTimeline | None:
    """None without spans, as in the report of an earlier release."""
    if not spans:
        return None
    ticks_s = ticks(max(span.to_s for span in spans), steps=8)
    per_s = _WIDTH / ticks_s[-1]

    def bar(span: PhaseSpan, top: float, height: float, css_class: str, title: str) -> Markup:
        return box(span.from_s * per_s, top, span.duration_s * per_s, height, css_class, title=title)

    bars: dict[str, list[Markup]] = defaultdict(list)
    for span in sorted(spans, key=lambda span: span.copy):
        title = f"{span.what}: {span.duration_s:.1f} s {PHASE_LABELS[span.phase]}"
        bars[span.track or "The run"].append(bar(span, _MARGIN, _HEIGHT - 2 * _MARGIN, f"phase-{span.phase}", title))
    for span in critical_path(spans):
        if span.busy_share is not None:
            height = span.busy_share * _HEIGHT
            bars["Cores, up to 100%"].append(
                bar(span, _HEIGHT - height, height, "cores", f"{span.busy_share:.0%} busy")
            )
    strips = [(name, _strip(own)) for name, own in bars.items()]
    return RunTimeline(ticks_s, strips, totals_of(spans), note_on_tracks(spans))


def _strip(bars: Sequence[Markup]) -> Markup:
    return element("svg", *bars, viewBox=f"0 0 {_WIDTH:g} {_HEIGHT:g}", preserveAspectRatio="none", aria_hidden="true")
