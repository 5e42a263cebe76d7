"""A report as JSON: what ``--json`` prints and ``verify.json`` holds, and reading its results again."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

import msgspec

from sim import __version__
from sim.errors import BadInput
from sim.result import Result, Step, StepRun
from sim.verdict import Status
from sim.verify.earlier_releases import with_facts
from sim.verify.report.causes import Cause, cause_keys, causes_of, summary_of
from sim.verify.report.model import Report
from sim.verify.report.summary import step_lines, verdict_sentence

SCHEMA = 1
FORMAT = "sim-verify"


def render_json(report: Report, folder: Path) -> str:
    changes = report.against.changes if report.against else None
    cause_of, repeats = cause_keys(report), report.repeat_commands()
    document = {
        "format": FORMAT,
        "schema": SCHEMA,
        "version": __version__,
        "verdict": report.status,
        "summary": verdict_sentence(report),
        "coverage": report.coverage and asdict(report.coverage),
        "report": str(folder),
        "paths": report.paths,
        "started_at": report.started_at,
        "topology": report.topology or None,
        "environment": report.environment or None,
        "seed": report.seed,
        "strict": report.strict,
        "objects": report.objects,
        "workloads": report.workloads,
        "units": [asdict(each) for each in report.units],
        "servers": [asdict(each) for each in report.servers],
        "steps": [
            {"step": line.step, "outcome": line.word, "summary": line.text, "duration_s": round(line.duration_s, 2)}
            for line in step_lines(report)
        ],
        "against": report.against
        and changes
        and {
            "name": report.against.name,
            "worse": [_result(each) for each in changes.worse],
            "better": [_result(each) for each in changes.better],
            "undecided": [_result(each) for each in changes.undecided],
            "unchanged": changes.unchanged,
        },
        "since": report.since and asdict(report.since),
        "causes": [_cause(each) for each in causes_of(report)],
        "fixes": [asdict(each) for each in report.fixes],
        "results": [
            _result(each)
            | {"cause": cause_of(each) if each.status is Status.FAIL else None, "repeat": repeats.get(each.key)}
            for each in report.results
        ],
        "replacements": [asdict(each) for each in report.replacements],
        "notes": report.notes,
    }
    return msgspec.json.format(msgspec.json.encode(_encodable(document)), indent=2).decode() + "\n"


def _encodable(document: dict[str, Any]) -> Any:
    """Without halves of surrogate pairs, which YAML can spell, and without NaN."""
    text = json.dumps(document, ensure_ascii=False).encode("utf-8", "replace")
    return json.loads(text, parse_constant=lambda _: None)


def _cause(cause: Cause) -> dict[str, Any]:
    return {
        "key": cause.key,
        "title": cause.title,
        "severity": cause.severity,
        "fix": cause.fix,
        "repeat": cause.repeat or None,
        "places": [asdict(each) for each in cause.places],
        "subjects": cause.subjects,
        "measured": cause.is_measured,
        "hygiene": cause.is_hygiene,
        "consequences": [
            {
                "rule": each.first.rule.name,
                "step": each.first.rule.step,
                "severity": each.first.severity,
                "measured": each.first.was_measured,
                "findings": len(each.results),
                "summary": summary_of(each),
            }
            for each in cause.consequences
        ],
    }


def _result(result: Result) -> dict[str, Any]:
    fields = asdict(result)
    fields["facts"] = result.facts.as_dict()
    rule, place = fields.pop("rule"), fields.pop("place")
    return {"rule": rule["name"], "step": rule["step"], "title": rule["title"], **place, **fields}


def stored_steps(file: Path) -> list[StepRun]:
    """The steps of an earlier report. Raises BadInput."""
    try:
        document = json.loads(file.read_bytes())
        if (document["format"], document["schema"]) != (FORMAT, SCHEMA):
            raise BadInput(
                f"{file} is not a report of this version of 'sim verify'.", next_step="name the old manifests"
            )
        results = [_stored(each) for each in document["results"]]
    except (OSError, ValueError, KeyError, TypeError, msgspec.ValidationError) as error:
        raise BadInput(
            f"{file} cannot be read as a report of 'sim verify'.",
            evidence=str(error),
            next_step="name the old manifests",
        ) from error
    steps = {step: tuple(each for each in results if each.rule.step is step) for step in Step}
    return [StepRun(step, own) for step, own in steps.items() if own]


def _stored(written: dict[str, Any]) -> Result:
    rule = {"name": written["rule"], **{key: written[key] for key in ("step", "severity", "title")}}
    place = {"file": written["file"], "line": written["line"]}
    result = msgspec.convert({**written, "rule": rule, "place": place, "numbers": {}}, Result)
    return result if "facts" in written else with_facts(result)
