"""An audit as JUnit XML: a test case for each rule. Warnings are listed, but do not fail."""

from __future__ import annotations

from xml.etree import ElementTree as ET

from sim.manifests.audit.audit import Audit
from sim.manifests.audit.model import Severity
from sim.report.printable import one_line, printable


def render_audit_junit(audit: Audit) -> str:
    failing = {finding.rule for finding in audit.findings if finding.rule.severity is Severity.ERROR}
    rules, skipped = (*audit.judged, *audit.not_checked), len(audit.not_checked)
    counts = {"tests": str(len(rules)), "failures": str(len(failing)), "errors": "0", "skipped": str(skipped)}
    root = ET.Element("testsuites", {"name": "sim audit", **counts})
    suite = ET.SubElement(root, "testsuite", {"name": printable(str(audit.root)), **counts})
    for rule in rules:
        case = ET.SubElement(
            suite, "testcase", {"classname": "manifests", "name": f"{rule.name}: {rule.title}", "time": "0"}
        )
        found = [
            one_line(f"{each.file}:{each.line}: {each.subject} {each.message}")
            for each in audit.findings
            if each.rule == rule
        ]
        if rule in failing:
            ET.SubElement(case, "failure", {"message": found[0]}).text = "\n".join(found)
        elif rule in audit.not_checked:
            ET.SubElement(case, "skipped", {"message": one_line(f"not checked: {audit.not_checked[rule]}")})
        elif found:
            ET.SubElement(case, "system-out").text = "\n".join(found)
    ET.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ET.tostring(root, encoding="unicode")}\n'
