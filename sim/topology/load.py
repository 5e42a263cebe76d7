"""Loads a topology file into the model, or raises one error that lists what is wrong with it and where."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from importlib import resources
from pathlib import Path

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text
from sim.support.marked_yaml import MarkedDocument, Plain, plain_yaml, read_marked
from sim.support.plain import at, entries
from sim.support.problems import Mark, Problem, refuse, spell_path
from sim.topology.extending import BASES, EXTENDS, PROMISES, extended, merged
from sim.topology.model import Topology
from sim.topology.programs import GATEWAY_KEY, programs
from sim.topology.validation.references import reference_findings
from sim.topology.validation.remarks import remarks
from sim.topology.validation.shape import fit_model

PACKAGED = "ecommerce.yaml"
MAX_FILE_BYTES = 2**20
_COPY_HINT = "sim init, or start from a copy of the packaged sim/topology/ecommerce.yaml"

_ALERTS_SINCE_0_8 = ("ServerDown", "RabbitMQPublishersBlocked", "RabbitMQDeadLetters", "DependencyFailure", "ApiErrors")
_PORTS_SINCE_0_8 = (35672, 35673)


def load_topology(path: Path | None = None) -> Topology:
    """The validated topology; the packaged platform when ``path`` is None. Raises BadInput."""
    text, source = topology_text(path), PACKAGED if path is None else str(path)
    return self_contained(text, parse_topology(text, source), path)[1]


def self_contained(text: str, topology: Topology, path: Path | None) -> tuple[str, Topology]:
    """A valid file's text and topology as a stack or a run stores them, to mean the same elsewhere and later.

    What it ``extends`` is written out, and folders to build from are absolute. Any other file stays as it is.
    """
    builds = {key: program.build for key, program in programs(topology).items() if program.build}
    if path is None or not (builds or EXTENDS in text):
        return text, topology
    document = read_marked(text)
    if not builds and isinstance(document.data, dict) and EXTENDS not in document.data:
        return text, topology
    _extend(document)
    data = document.data
    for key, folder in builds.items():
        entry: Plain = {"build": os.path.normpath(path.absolute().parent / folder)}
        data = merged(data, {key: entry} if key == GATEWAY_KEY else {"services": {key: entry}})
    whole = plain_yaml(data)
    return whole, parse_topology(whole, str(path))


def same_platform(one: str, other: str) -> bool:
    """Whether two self-contained topologies differ only in comments, in prose, and in what a later release adds.

    A cluster that an earlier release left running has that release's version of the packaged file.
    """
    if one == other:
        return True
    both = [_without_prose(text) for text in (one, other)]
    if any(map(_is_of_0_7, both)):
        both = list(map(_as_in_0_7, both))
    return both[0] == both[1]


def _without_prose(text: str) -> Plain:
    data = read_marked(text).data
    bare: Plain = [merged(rule, {"summary": None, "runbook": None}) for rule in _alert_rules(data)]
    prose: Plain = {"notSimulated": None, "contradictions": None, PROMISES: None}
    return merged(merged(data, prose), {"monitoring": {"prometheus": {"rules": bare}}})


def _alert_rules(data: Plain) -> Sequence[Plain]:
    return entries(at(data, "monitoring", "prometheus", "rules"))


def _is_of_0_7(data: Plain) -> bool:
    return not any(at(rule, "name") in _ALERTS_SINCE_0_8 for rule in _alert_rules(data))


def _as_in_0_7(data: Plain) -> Plain:
    alerts: Plain = [rule for rule in _alert_rules(data) if at(rule, "name") not in _ALERTS_SINCE_0_8]
    policies: Plain = [
        merged(rule, {"ports": [port for port in entries(at(rule, "ports")) if port not in _PORTS_SINCE_0_8]})
        for rule in entries(at(data, "security", "networkPolicies", "rules"))
    ]
    return merged(
        data, {"monitoring": {"prometheus": {"rules": alerts}}, "security": {"networkPolicies": {"rules": policies}}}
    )


def topology_text(path: Path | None = None) -> str:
    """The file's text; the packaged platform's when ``path`` is None. Raises BadInput."""
    if path is None:
        return resources.files("sim.topology").joinpath(PACKAGED).read_text(encoding="utf-8")
    try:
        # A device or a pipe reports no size, so read at most one byte more than the limit.
        with path.open("rb") as file:
            content = file.read(MAX_FILE_BYTES + 1)
    except FileNotFoundError as error:
        raise BadInput(f"{path}: no such file.", next_step=_COPY_HINT) from error
    except IsADirectoryError as error:
        raise BadInput(f"{path}: is a directory; expected a topology file.", next_step=_COPY_HINT) from error
    except (OSError, ValueError) as error:
        raise BadInput(f"{path}: cannot be read: {getattr(error, 'strerror', None) or error}.") from error
    return _decode(content, str(path))


def parse_topology(text: str, source: str) -> Topology:
    """Parse a topology. ``source`` is the file's name in error messages. Raises BadInput."""
    parsed = _parsed(text)
    if isinstance(parsed, list):
        refuse(source, text, parsed)
    return parsed


@lru_cache(maxsize=8)
def _parsed(text: str) -> Topology | list[Problem]:
    """The topology, or what is wrong with it. Cached, because a command reads the same text from several files."""
    document = read_marked(text)
    problems = document.problems or _kind_problems(document) or _extend(document)
    if problems:
        return problems
    shaped = fit_model(document)
    if isinstance(shaped, list):
        return shaped
    dangling = [
        Problem(position.key if finding.at_key else position.value, finding.path, finding.message)
        for finding in reference_findings(shaped)
        for position in [document.position(finding.path)]
    ]
    return dangling or shaped


def topology_remarks(topology: Topology, text: str, source: str) -> tuple[str, ...]:
    """Warnings about a valid topology, each with its position in the file."""
    found = tuple(remarks(topology))
    document = read_marked(text) if found else MarkedDocument()
    places = ((document.position(finding.path).value, finding) for finding in found)
    return tuple(
        f"{source}:{mark.line}:{mark.column}: {spell_path(finding.path)}: {finding.message}" for mark, finding in places
    )


def _decode(content: bytes, source: str) -> str:
    if len(content) > MAX_FILE_BYTES:
        raise BadInput(f"{source}: larger than {MAX_FILE_BYTES // 2**20} MiB; expected a topology file.")
    try:
        return decode_text(content)
    except UndecodableError as error:
        text = _readable_but_for_comments(content)
        if text is not None:
            return text
        where = f"{source}:{error.line}:{error.column}"
        raise BadInput(f"{where}: {error.message}; expected YAML text.", next_step=error.next_step) from error


def _readable_but_for_comments(content: bytes) -> str | None:
    """The text if invalid UTF-8 occurs only in comments, where it cannot change any value; otherwise None."""
    replaced, left_out = (content.decode("utf-8", errors=way) for way in ("replace", "ignore"))
    if replaced == left_out:
        return None  # all of it is valid UTF-8, so the error was a different one
    document = read_marked(replaced)
    return replaced if not document.problems and document.data == read_marked(left_out).data else None


def _extend(document: MarkedDocument) -> list[Problem]:
    """Put the whole topology in the place of a document that extends a packaged one. Positions stay the document's."""
    if not isinstance(document.data, dict) or EXTENDS not in document.data:
        return []
    base, position = document.data[EXTENDS], document.position((EXTENDS,))
    if not isinstance(base, str) or base not in BASES:
        message = f"expected {' or '.join(map(repr, BASES))}, found {position.written}"
        return [Problem(position.value, (EXTENDS,), message)]
    document.data = extended(read_marked(topology_text()).data, base, document.data)
    return []


def _kind_problems(document: MarkedDocument) -> list[Problem]:
    if isinstance(document.data, dict):
        return []
    if document.data is None:
        return [Problem(Mark(1, 1), (), "the file is empty: expected a topology, starting with 'schema: 1'")]
    position = document.position(())
    return [Problem(position.value, (), f"expected a mapping of keys to values, found {position.written}")]


def describe_same_servers(text: str, other: str) -> bool:
    """Whether two topology files differ at most in comments and contradictions, which a new release may reword."""

    def without_prose(written: str) -> Topology:
        return parse_topology(written, "a stack's topology").model_copy(update={"contradictions": (), PROMISES: None})

    try:
        return same_platform(text, other) or without_prose(text) == without_prose(other)
    except BadInput:
        return False


@dataclass(frozen=True, slots=True)
class TopologyFile:
    """A topology as read: its text is saved with the stack and with every run."""

    text: str
    topology: Topology


def read_topology_file(path: Path | None, say: Callable[[str], None] | None = None) -> TopologyFile:
    """Read and validate a topology. Raises BadInput before anything else happens.

    ``say`` receives warnings about entries that are probably mistakes.
    """
    text, source = topology_text(path), str(path) if path else "the packaged topology"
    topology = parse_topology(text, source)
    if say is not None:
        for remark in topology_remarks(topology, text, source):
            say(remark)
    return TopologyFile(*self_contained(text, topology, path))
