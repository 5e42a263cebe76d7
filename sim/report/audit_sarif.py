"""An audit as SARIF 2.1.0, which code hosts show beside the changed lines."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any
from urllib.parse import quote

from sim import __version__
from sim.manifests.audit.audit import Audit, Finding


def render_audit_sarif(audit: Audit) -> str:
    driver = {
        "name": "sim audit",
        "version": __version__,
        "rules": [
            {
                "id": rule.name,
                "shortDescription": {"text": rule.title},
                "fullDescription": {"text": rule.reason},
                "help": {"text": rule.mend},
                "defaultConfiguration": {"level": str(rule.severity)},
            }
            for rule in (*audit.judged, *audit.not_checked)
        ],
    }
    not_checked = [
        {"level": "note", "message": {"text": f"not checked: {why}"}, "associatedRule": {"id": rule.name}}
        for rule, why in audit.not_checked.items()
    ]
    run = {
        "tool": {"driver": driver},
        "invocations": [{"executionSuccessful": True, "toolExecutionNotifications": not_checked}],
        "results": [_result(finding) for finding in audit.findings],
    }
    return json.dumps({"version": "2.1.0", "runs": [run]}, indent=2, ensure_ascii=False) + "\n"


def _result(finding: Finding) -> dict[str, Any]:
    subject = f"{finding.subject}: " if finding.subject else ""
    place = {"artifactLocation": {"uri": _uri(finding.file)}, "region": {"startLine": finding.line}}
    return {
        "ruleId": finding.rule.name,
        "level": str(finding.rule.severity),
        "message": {"text": f"{subject}{finding.message}"},
        "locations": [{"physicalLocation": place}],
    }


def _uri(file: str) -> str:
    path = Path(file)
    return path.as_uri() if path.is_absolute() else quote(path.as_posix())
