"""Turns a drill into a runbook for the engineer on call: what happened, the effect on users, recovery, what to do.

Pure functions of a run's record and history. The same content is written as Markdown for a repository and as HTML for a
browser.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence

from markupsafe import Markup, escape

from sim.checks.operations import FAULT, QUEUE, REQUESTED
from sim.documented.record import Record, ScenarioResult
from sim.documented.report.runbook_advice import advice
from sim.history import Observation, Outcome, only
from sim.report.printable import markdown_text, one_line
from sim.report.runbook_sections import RunbookSection, braced, events_of
from sim.topology.model import Topology
from sim.verdict import Status

MARKDOWN_FILE, HTML_FILE = "runbook.md", "runbook.html"


def runbook(
    record: Record, result: ScenarioResult, seen: Sequence[Observation], topology: Topology
) -> list[RunbookSection]:
    return [
        RunbookSection(
            "The drill",
            (
                result.claim,
                f"Verdict: {result.verdict}. {result.reason}",
                f"Source: section {result.section} of the document; {result.source or 'no other'}.",
                f"Run {record.run_id}, {record.environment}, runtime {record.runtime}.",
                f"Seed {record.seed}: the same seed makes the same choices.",
            ),
        ),
        RunbookSection("What happened", tuple(events_of(seen))),
        RunbookSection("What users would have seen", tuple(_effect_on_users(result, seen))),
        RunbookSection("Recovery", tuple(_recovery(seen)) or ("No recovery was recorded.",)),
        RunbookSection("What to do in production", *advice(seen, record.servers, topology.broker)),
        RunbookSection("Evidence", result.evidence or ("none",)),
    ]


def as_markdown(title: str, sections: Iterable[RunbookSection]) -> str:
    parts = [f"# {markdown_text(title)}", ""]
    for section in sections:
        parts += [f"## {section.title}", ""]
        parts += [f"- {markdown_text(line)}" for line in section.lines]
        if section.commands:
            parts += ["", "```sh", *map(one_line, section.commands), "```"]
        parts.append("")
    return "\n".join(parts)


def as_html(title: str, sections: Iterable[RunbookSection]) -> str:
    body = Markup()
    for section in sections:
        body += Markup("<h2>{}</h2><ul>").format(section.title)
        body += Markup().join(Markup("<li>{}</li>").format(line) for line in section.lines) + Markup("</ul>")
        if section.commands:
            body += Markup("<pre>{}</pre>").format("\n".join(section.commands))
    return (
        "<!doctype html>\n<html lang='en'><meta charset='utf-8'>"
        "<meta name='viewport' content='width=device-width, initial-scale=1'>"
        f"<title>{escape(title)}</title><style>{_STYLE}</style><main><h1>{escape(title)}</h1>{body}"
        "<p><a href='index.html'>The run's whole report</a></p></main></html>\n"
    )


_STYLE = (
    "body{font:16px/1.5 system-ui,sans-serif;margin:0;color:#1b1f24;background:#fff}main{max-width:52rem;margin:auto;"
    "padding:1.5rem}h1{font-size:1.5rem}h2{font-size:1.1rem;margin-top:2rem;border-bottom:1px solid #d0d7de}"
    "li{margin:.25rem 0;overflow-wrap:anywhere}pre{background:#f6f8fa;padding:1rem;overflow:auto}"
    "@media(prefers-color-scheme:dark){body{color:#e6edf3;background:#0d1117}pre{background:#161b22}a{color:#58a6ff}}"
)


def _effect_on_users(result: ScenarioResult, seen: Sequence[Observation]) -> Iterable[str]:
    numbers = result.numbers
    tried = Counter((o.op, o.outcome) for o in seen if o.op in REQUESTED)
    for op in dict.fromkeys(op for op, _ in tried):
        ok, refused, unsure = (tried[op, outcome] for outcome in (Outcome.OK, Outcome.FAILED, Outcome.INDETERMINATE))
        yield (
            f"Of {ok + refused + unsure} {REQUESTED[op]}, {ok} were confirmed and {refused} refused; {unsure} had no "
            "known result, so the client must retry them."
        )
    if result.verdict is Status.UNKNOWN:
        yield "Whether anything was lost is unknown, because the drill was not completed."
    elif "lost" in numbers:
        lost = numbers["lost"]
        yield f"Confirmed and lost: {lost:.0f}." + ("" if lost else " Nothing that was acknowledged is missing.")
    if "rto_ms" in numbers:
        within = f", within {numbers['rto_resolution_ms']:.0f} ms" if "rto_resolution_ms" in numbers else ""
        yield f"Service was unavailable for {numbers['rto_ms'] / 1000:.2f} s (RTO observed{within})."
    if result.probe_delay_s:
        yield f"On Kubernetes, the documented readiness probe's initial delay adds about {result.probe_delay_s:g} s."
    if "held_on_ms" in numbers:
        yield (
            f"Over a connection that stayed open it was unavailable for {numbers['held_on_ms'] / 1000:.1f} s: clients"
            " should close a silent connection early and reconnect."
        )
    if "availability_percent" in numbers:
        yield f"{numbers['availability_percent']:.1f} % of operations due after the fault were confirmed within 1 s."
    if numbers.get("duplicated"):
        yield f"Delivered more than once: {numbers['duplicated']:.0f}; the broker guarantees at-least-once delivery."
    if not tried and not numbers:
        yield "This drill measures no user operations; see the evidence below."


def _recovery(seen: Sequence[Observation]) -> Iterable[str]:
    for o in only(seen, FAULT):
        if o.detail.get("phase") == "heal":
            after_s = float(o.detail.get("effect_after_s", 0.0))
            what = f"{o.detail.get('name')} of {braced(o.target)}"
            yield f"{what}: {o.detail.get('evidence', '')}, {after_s:.1f} s after the fault was removed."
    for o in only(seen, QUEUE):
        if o.detail.get("phase") == "after":
            yield f"The queue has online replicas on {', '.join(o.detail.get('online', ())) or 'no node'}."
