"""A report as JSON: what ``--json`` prints and ``verify.json`` holds, and reading its results again."""

from __future__ import annotations

import dataclasses
import json
from dataclasses import asdict
from pathlib import Path
from typing import Any

import msgspec

from sim import __version__
from sim.errors import BadInput
from sim.nesting import parse_stored_json
from sim.report.groups import Alike
from sim.result import Place, Result, Rule, Step, StepRun
from sim.verdict import Status
from sim.verify.earlier_releases import with_facts, with_reasons
from sim.verify.report.cause_wording import with_chart_values
from sim.verify.report.causes import Cause, cause_keys, causes_by_key, causes_of, summary_of
from sim.verify.report.model import Against, Report
from sim.verify.report.summary import StepLine, step_lines, verdict_sentence
from sim.verify.stored_keys import with_field_names, with_stored_keys

JSON_FILE = "verify.json"
SCHEMA = 1
FORMAT = "sim-verify"


def render_json(report: Report, folder: Path) -> str:
    document = {
        "format": FORMAT,
        "schema": SCHEMA,
        "version": __version__,
        "verdict": report.status,
        "summary": verdict_sentence(report),
        "coverage": asdict(report.coverage) if report.coverage else None,
        "report": str(folder),
        "paths": report.paths,
        "started_at": report.started_at,
        "topology": report.topology or None,
        "environment": report.environment or None,
        "seed": report.seed,
        "strict": report.strict,
        "objects": report.objects,
        "workloads": report.workloads,
        "units": [asdict(unit) for unit in report.units],
        "servers": [asdict(server) for server in report.servers],
        "entries": [asdict(entry) | {"is_open": entry.is_open} for entry in report.entries],
        "steps": [_step(line) for line in step_lines(report)],
        "against": _comparison(report.against) if report.against else None,
        "since": asdict(report.since) if report.since else None,
        "shards": {"numbers": report.shards.numbers, "count": report.shards.count} if report.shards else None,
        "causes": _all_causes(report),
        "fixes": [asdict(fix) for fix in report.fixes],
        "results": _results_with_causes(report),
        "replacements": [asdict(replacement) for replacement in report.replacements],
        "supplied": [asdict(row) for row in report.supplied],
        "timeline": [asdict(span) for span in report.timeline],
        "notes": report.notes,
    }
    return msgspec.json.format(msgspec.json.encode(_encodable(document)), indent=2).decode() + "\n"


def _encodable(document: dict[str, Any]) -> Any:
    """The document without halves of surrogate pairs, which YAML can spell, and without NaN."""
    text = json.dumps(document, ensure_ascii=False).encode("utf-8", "replace")
    return json.loads(text, parse_constant=lambda _: None)


def _step(line: StepLine) -> dict[str, Any]:
    return {"step": line.step, "outcome": line.word, "summary": line.text, "duration_s": round(line.duration_s, 2)}


def _comparison(against: Against) -> dict[str, Any]:
    changes = against.changes
    return {
        "name": against.name,
        "worse": [_result(result) for result in changes.worse],
        "better": [_result(result) for result in changes.better],
        "undecided": [_result(result) for result in changes.undecided],
        "unchanged": changes.unchanged,
    }


def _all_causes(report: Report) -> list[dict[str, Any]]:
    """Each key once, with its ``parts`` if it is divided. Only ``results`` has a note that shares a failure's key."""
    causes = causes_by_key(report, report.failures)
    keys = {cause.key for cause in causes}
    causes += [cause for cause in causes_by_key(report, report.expected) if cause.key not in keys]
    entries = {cause.key: _cause(cause) for cause in causes}
    for part in causes_of(report):
        if part.shares_key:
            entries[part.key].setdefault("parts", []).append(_cause(part))
    return list(entries.values())


def _cause(cause: Cause) -> dict[str, Any]:
    return {
        "key": cause.key,
        "title": cause.title,
        "severity": cause.severity,
        "fix": with_chart_values(cause.fix, cause.results),
        "repeat": cause.repeat or None,
        "places": [{"file": place.file, "line": place.line} for place in cause.places],
        "subjects": cause.subjects,
        "measured": cause.is_measured,
        "hygiene": cause.is_hygiene,
        "consequences": [_consequence(consequence) for consequence in cause.consequences],
    }


def _consequence(consequence: Alike) -> dict[str, Any]:
    first = consequence.first
    return {
        "rule": first.rule.name,
        "step": first.rule.step,
        "severity": first.severity,
        "measured": first.was_measured,
        "findings": len(consequence.results),
        "summary": summary_of(consequence),
    }


def _results_with_causes(report: Report) -> list[dict[str, Any]]:
    """Each result, with the key of its cause and the command that repeats it."""
    cause_of = cause_keys(report)
    repeats = report.repeat_commands()
    return [
        {
            **_result(result),
            "cause": cause_of(result)[0] if result.status is Status.FAIL else None,
            "repeat": repeats.get(result.key),
        }
        for result in report.results
    ]


def _result(result: Result) -> dict[str, Any]:
    # Not asdict(result), which would copy the long texts of the rule and all the facts, for each result.
    values = {field.name: getattr(result, field.name) for field in dataclasses.fields(result)}
    fields = with_stored_keys(values)
    fields["facts"] = result.facts.as_dict()
    fields["chart_values"] = [asdict(value) for value in result.chart_values]
    fields["beyond_fidelity"] = result.not_checked is not None
    rule: Rule = fields.pop("rule")
    place: Place = fields.pop("place")
    return {"rule": rule.name, "step": rule.step, "title": rule.title, "file": place.file, "line": place.line, **fields}


def stored_steps(file: Path) -> list[StepRun]:
    """The steps of an earlier report. Raises BadInput."""
    try:
        document = parse_stored_json(file.read_bytes(), file)
        if (document["format"], document["schema"]) != (FORMAT, SCHEMA):
            raise BadInput(
                f"{file} is not a report of this version of 'sim verify'.", next_step="name the old manifests"
            )
        results = [_stored_result(entry) for entry in document["results"]]
    except (OSError, ValueError, KeyError, TypeError, msgspec.ValidationError) as error:
        raise BadInput(
            f"{file} cannot be read as a report of 'sim verify'.",
            evidence=str(error),
            next_step="name the old manifests",
        ) from error
    runs = [StepRun(step, tuple(result for result in results if result.rule.step is step)) for step in Step]
    return [run for run in runs if run.results]


def _stored_result(entry: dict[str, Any]) -> Result:
    """Reads a result again, without its numbers. One from an earlier release gets its facts from its sentences."""
    rule = {"name": entry["rule"], "step": entry["step"], "severity": entry["severity"], "title": entry["title"]}
    place = {"file": entry["file"], "line": entry["line"]}
    result = msgspec.convert(
        {**with_field_names(with_reasons(entry)), "rule": rule, "place": place, "numbers": {}}, Result
    )
    return result if "facts" in entry else with_facts(result)
