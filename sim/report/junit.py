"""The one writer of JUnit XML. Each command says which suites and cases its results are."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from xml.etree import ElementTree as ET

from sim.report.printable import one_line, printable


class Ending(StrEnum):
    """The value is the tag of the element that has the case's text."""

    PASSED = "system-out"
    FAILURE = "failure"
    ERROR = "error"
    SKIPPED = "skipped"


@dataclass(frozen=True, slots=True)
class Case:
    classname: str
    name: str
    ending: Ending = Ending.PASSED
    message: str = ""
    text: str = ""
    time: str = "0"
    properties: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Suite:
    """``attributes`` are those beside the name and the counts. Unless it ``counts``, the totals are without it."""

    name: str
    cases: Sequence[Case]
    attributes: Mapping[str, str] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)
    counts: bool = True


def write_junit(name: str, suites: Sequence[Suite], **attributes: str) -> str:
    """Valid XML, whatever the texts contain. The same suites always give the same text."""
    counted = [case for suite in suites if suite.counts for case in suite.cases]
    root = ET.Element("testsuites", {"name": printable(name), **_totals(counted), **attributes})
    for suite in suites:
        element = ET.SubElement(
            root, "testsuite", {"name": printable(suite.name), **_totals(suite.cases), **suite.attributes}
        )
        _add_properties(element, suite.properties)
        for case in suite.cases:
            _add_case(element, case)
    ET.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ET.tostring(root, encoding="unicode")}\n'


def _totals(cases: Sequence[Case]) -> dict[str, str]:
    endings = Counter(case.ending for case in cases)
    named = {"failures": Ending.FAILURE, "errors": Ending.ERROR, "skipped": Ending.SKIPPED}
    return {"tests": str(len(cases)), **{name: str(endings[ending]) for name, ending in named.items()}}


def _add_case(suite: ET.Element, case: Case) -> None:
    element = ET.SubElement(
        suite, "testcase", classname=printable(case.classname), name=printable(case.name), time=case.time
    )
    _add_properties(element, case.properties)
    if case.ending is not Ending.PASSED:
        ET.SubElement(element, case.ending.value, message=one_line(case.message)).text = printable(case.text)
    elif case.text:
        ET.SubElement(element, case.ending.value).text = printable(case.text)


def _add_properties(parent: ET.Element, values: Mapping[str, str]) -> None:
    if values:
        holder = ET.SubElement(parent, "properties")
        for name, value in values.items():
            ET.SubElement(holder, "property", name=printable(name), value=printable(value))
