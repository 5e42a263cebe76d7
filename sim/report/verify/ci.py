"""A report for machines of continuous integration: JUnit XML and SARIF 2.1.0."""

from __future__ import annotations

import hashlib
import json
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote
from xml.etree import ElementTree as ET

from sim import __version__
from sim.checks.verify.outcome import counted_status
from sim.checks.verify.result import Result, Severity, unfinished
from sim.report.printable import one_line, printable
from sim.report.verify.groups import alike, whose
from sim.report.verify.model import Report
from sim.verdict import Status


def render_junit(report: Report) -> str:
    """A suite for each step and a case for each rule. It has failures or errors exactly if the exit code is not 0."""
    root = ET.Element("testsuites", name="sim verify")
    total: Counter[str] = Counter()
    for run in report.steps:
        suite = ET.SubElement(
            root, "testsuite", name=f"{run.step.number} {run.step.question}", time=f"{run.duration_s:.2f}"
        )
        results = run.results or (unfinished(run.step).unknown("", "The step has no results."),)
        counts = Counter(_add_case(suite, each.results, report) for each in alike(results, lambda each: each.rule.name))
        total += counts
        _set_counts(suite, counts)
    _set_counts(root, total)
    ET.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ET.tostring(root, encoding="unicode")}\n'


def _set_counts(element: ET.Element, counts: Counter[str]) -> None:
    element.set("tests", str(counts.total()))
    for attribute, tag in (("failures", "failure"), ("errors", "error"), ("skipped", "skipped")):
        element.set(attribute, str(counts[tag]))


def _add_case(suite: ET.Element, results: Sequence[Result], report: Report) -> str:
    rule = results[0].rule
    case = ET.SubElement(suite, "testcase", classname=f"verify.{rule.step}", name=rule.name, time="0")
    if report.against:
        failed, unknown = ([each for each in own if each.rule == rule] for own in (report.failures, report.undecided))
    else:
        failed, unknown = (
            [each for each in results if counted_status(each, strict=report.strict) is status]
            for status in (Status.FAIL, Status.UNKNOWN)
        )
    skipped = results if all(each.beyond_fidelity for each in results) else []
    for tag, own in (("failure", failed), ("error", unknown), ("skipped", skipped)):
        if own:
            message = one_line(f"{rule.title}: {_sentence(own[0])}")
            ET.SubElement(case, tag, message=message).text = "\n".join(map(_in_full, own))
            return tag
    if remarks := [each for each in results if each.status is not Status.PASS or each.numbers]:
        ET.SubElement(case, "system-out").text = "\n".join(map(_in_full, remarks))
    return "passed"


def _sentence(result: Result) -> str:
    return f"{result.subject}: {result.message}" if result.subject else result.message


def _in_full(result: Result) -> str:
    lines = [f"{result.place}: {_sentence(result)}" if result.place.file else _sentence(result), *result.evidence]
    lines += [f"Mend: {result.mend}"] * bool(result.mend) + [f"Accepted: {result.accepted}"] * bool(result.accepted)
    return printable("\n  ".join([*lines, f"About: {whose(result)}"]))


def render_sarif(report: Report) -> str:
    results = [*report.failures, *(() if report.against else report.accepted)]
    rules = {each.rule.name: each.rule for each in results}
    described = [
        {"id": name, "shortDescription": {"text": rule.title}, "help": {"text": rule.mend or rule.title}}
        for name, rule in rules.items()
    ]
    notifications = [{"level": "error", "message": {"text": printable(_sentence(each))}} for each in report.undecided]
    run = {
        "tool": {"driver": {"name": "sim verify", "version": __version__, "rules": described}},
        "invocations": [{"executionSuccessful": not notifications, "toolExecutionNotifications": notifications}],
        "results": [_sarif_result(each, report) for each in results],
    }
    return json.dumps({"version": "2.1.0", "runs": [run]}, indent=2, ensure_ascii=False) + "\n"


def _sarif_result(result: Result, report: Report) -> dict[str, Any]:
    # Code hosts refuse a result without a place. What is missing belongs to the first path.
    file = Path(result.place.file or report.paths[0])
    uri = file.as_uri() if file.is_absolute() else quote(file.as_posix())
    place = {"artifactLocation": {"uri": uri}, "region": {"startLine": max(1, result.place.line)}}
    text = "\n".join([_sentence(result), *result.evidence, *[f"Mend: {result.mend}"] * bool(result.mend)])
    identity = "\n".join((*result.key, "" if result.aspect else result.message))
    return {
        "ruleId": result.rule.name,
        "level": "warning" if result.severity is Severity.WARNING else "error",
        "message": {"text": printable(text)},
        "locations": [{"physicalLocation": place}],
        "partialFingerprints": {"simFinding/v1": hashlib.sha256(identity.encode(errors="replace")).hexdigest()},
        "properties": {"severity": result.severity, "step": result.rule.step, "about": whose(result)},
        **({"suppressions": [{"kind": "external", "justification": result.accepted}]} if result.accepted else {}),
    }
