"""The one writer of SARIF 2.1.0, which code hosts show beside the changed lines."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

from sim import __version__
from sim.report.explanation import docs_command, explanation_markdown
from sim.report.printable import printable
from sim.result import Result, Rule, Severity

Json = dict[str, Any]


def write_sarif(tool: str, rules: Iterable[Rule], results: Sequence[Json], notifications: Sequence[Json]) -> str:
    """A notification of the level ``error`` says that the tool could not do its work."""
    succeeded = all(each["level"] != "error" for each in notifications)
    run = {
        "tool": {"driver": {"name": tool, "version": __version__, "rules": list(map(_described, rules))}},
        "invocations": [{"executionSuccessful": succeeded, "toolExecutionNotifications": notifications}],
        "results": results,
    }
    return json.dumps({"version": "2.1.0", "runs": [run]}, indent=2, ensure_ascii=False) + "\n"


def sarif_result(result: Result, text: str, otherwise_in: str = "") -> Json:
    """Code hosts refuse a result without a place, so one that has none is in the file ``otherwise_in``."""
    file = Path(result.place.file or otherwise_in)
    uri = file.as_uri() if file.is_absolute() else quote(file.as_posix())
    place = {"artifactLocation": {"uri": uri}, "region": {"startLine": max(1, result.place.line)}}
    return {
        "ruleId": result.rule.name,
        "level": _level(result.severity),
        "message": {"text": printable(text)},
        "locations": [{"physicalLocation": place}],
    }


def _described(rule: Rule) -> Json:
    command = docs_command(rule.name)
    return {
        "id": rule.name,
        "shortDescription": {"text": rule.title},
        "fullDescription": {"text": rule.finds or rule.reason or rule.title},
        "help": {
            "text": " ".join(filter(None, (rule.reason, rule.fix and f"Fix: {rule.fix}", f"See: {command}"))),
            "markdown": f"{explanation_markdown(rule)}\n\nSee `{command}`.".lstrip(),
        },
        "defaultConfiguration": {"level": _level(rule.severity)},
    }


def _level(severity: Severity) -> str:
    return "error" if severity.is_error else severity.value
