"""Renders ``junit.xml`` for CI: one test suite per group, one test case per scenario.

FAIL is a failure, or skipped if it is a known contradiction in the document. UNKNOWN is an error, or skipped if only
the images that ran prevent a result.
"""

from __future__ import annotations

from collections.abc import Mapping
from xml.etree import ElementTree as ET

from sim.checks.judging import counts
from sim.record import Record, ScenarioResult
from sim.report.printable import one_line, printable
from sim.report.summary import by_group
from sim.verdict import Status


def render_junit(record: Record) -> str:
    """The whole document. The same record always gives the same text."""
    root = ET.Element("testsuites", {"name": printable(record.platform) or "sim", **_totals(record, record.scenarios)})
    for group, results in by_group(record.scenarios).items():
        suite = ET.SubElement(
            root,
            "testsuite",
            {
                "name": printable(group),
                "timestamp": record.started_at.removesuffix("Z").split("+")[0],
                **_totals(record, results),
            },
        )
        _properties(
            suite,
            {
                "run": record.run_id,
                "environment": record.environment,
                "seed": str(record.seed),
                "runtime": record.runtime,
                "strict": str(record.strict).lower(),
                **{f"image.{row.component}": f"{row.used} ({row.fidelity})" for row in record.images},
            },
        )
        for result in results:
            _case(suite, record, result)
    if record.left_out:
        _left_out(root, record)
    ET.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ET.tostring(root, encoding="unicode")}\n'


def _left_out(root: ET.Element, record: Record) -> None:
    """A separate suite: scenarios that were not tried are skipped, with the reason."""
    count = str(len(record.left_out))
    totals = {"tests": count, "failures": "0", "errors": "0", "skipped": count, "time": "0.000"}
    suite = ET.SubElement(root, "testsuite", {"name": "left out", **totals})
    for one in record.left_out:
        named = {"classname": printable(one.name.partition("/")[0]), "name": printable(one.name), "time": "0.000"}
        ET.SubElement(ET.SubElement(suite, "testcase", named), "skipped", {"message": one_line(one.reason)})


def _case(suite: ET.Element, record: Record, result: ScenarioResult) -> None:
    case = ET.SubElement(
        suite,
        "testcase",
        {
            "classname": printable(result.group),
            "name": printable(result.name),
            "time": f"{result.ended_s - result.began_s:.3f}",
        },
    )
    _properties(
        case,
        {
            "claim": result.claim,
            "section": result.section,
            "verdict": result.verdict.value,
            "fidelity": result.fidelity.value,
            **({"about": result.about.value} if result.about else {}),
            **({"stack": result.stack} if result.stack else {}),
            **{f"number.{name}": repr(number) for name, number in sorted(result.numbers.items())},
        },
    )
    if result.verdict is not Status.PASS:
        outcome = ET.SubElement(case, _outcome(record, result), {"message": one_line(result.reason)})
        outcome.text = printable("\n".join((result.claim, result.reason, *result.evidence)))
    elif result.evidence:
        ET.SubElement(case, "system-out").text = printable("\n".join((result.reason, *result.evidence)))


def _outcome(record: Record, result: ScenarioResult) -> str:
    if not counts(result, strict=record.strict):
        return "skipped"
    return "failure" if result.verdict is Status.FAIL else "error"


def _totals(record: Record, results: tuple[ScenarioResult, ...]) -> dict[str, str]:
    outcomes = [_outcome(record, r) for r in results if r.verdict is not Status.PASS]
    return {
        "tests": str(len(results)),
        "failures": str(outcomes.count("failure")),
        "errors": str(outcomes.count("error")),
        "skipped": str(outcomes.count("skipped")),
        "time": f"{sum(r.ended_s - r.began_s for r in results):.3f}",
    }


def _properties(parent: ET.Element, values: Mapping[str, str]) -> None:
    holder = ET.SubElement(parent, "properties")
    for name, value in values.items():
        ET.SubElement(holder, "property", {"name": printable(name), "value": printable(value)})
