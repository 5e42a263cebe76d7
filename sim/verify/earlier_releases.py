"""Reads the results of earlier releases. Up to 0.4 they have no facts, and no other code parses sim's own text.

The patterns here match what those releases wrote, so they never change.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from sim.facts import Facts, Problem
from sim.not_checked import NotChecked
from sim.result import Result, Step

_EARLIER_WORDING = {
    "the API server could not validate": "the API server could not judge",
    "is not a quantity such as": "is no quantity, such as",
    "is not a Kubernetes kind": "is no kind that Kubernetes has",
    "is not a file of this repository": "is no file of this repository",
    "is not a folder of this repository": "is no folder of this repository",
    "is rendered by a plugin": "is rendered by a plug-in",
    "is a plugin:": "is a plug-in:",
    "expected lower-case letters, digits": "expected small letters, digits",
    "a CIDR": "an address and a mask's length",
    "the workload selects its pods": "the workload knows its pods",
    "remove the lines that begin with": "leave out the lines that begin with",
    "): retype it": "): type it anew",
    "its first document only": "its first document alone",
    "helm did not finish within": "helm was not done after",
    "overriding its HPA": "whatever its autoscaler has decided",
    "no pod of the PDB": "no pod of the budget",
    "are also under PDB": "are also under budget",
    "a pod under two PDBs": "a pod under two budgets",
    "so the PDB is not rendered": "so the budget is not rendered",
    "has a port of that name": "names a port so",
    "are ignored because policyTypes": "are ignored, for policyTypes",
    "does not get its value because a probe": "does not get its value, for a probe",
    "is not expanded because": "stays as it is, for",
    ": rejects the pods of": ": refuses",
    " sets none": " states none",
    "survive the loss of the primary's pod": "outlast the primary's pod",
    "OOMKilled once": "OOM-killed once",
}
"""Today's words → those in stored reports, and in the fingerprints that code hosts keep. Applied in this order."""

_HOST_PROBLEMS = {
    "DNS does not answer": Problem.DNS_BLOCKED,
    "the name does not resolve": Problem.NAME_NOT_FOUND,
    "its Service has no pod of that name": Problem.POD_NAME_NOT_FOUND,
    "the policies drop the connection": Problem.CONNECTION_DROPPED,
    "the connection is refused": Problem.CONNECTION_REFUSED,
    "its Service has no such port": Problem.SERVICE_LACKS_PORT,
    "its Service selects none of these pods": Problem.SERVICE_WITHOUT_PODS,
}
_BUFFERING_FIXES = ("Set innodb_flush_log_at_trx_commit to 1.", "Set synchronous_commit to on.")


def released_wording(message: str) -> str:
    """The message as the first release with that finding worded it.

    Stored reports without facts, and the fingerprints that code hosts keep, know a finding by that text.
    """
    for today, earlier in _EARLIER_WORDING.items():
        message = message.replace(today, earlier)
    return message


def with_reasons(stored: Any) -> Any:
    """Stored results, at any depth. Releases up to 0.7 recorded that one was not checked, but not why."""
    if isinstance(stored, list):
        return list(map(with_reasons, stored))
    if not isinstance(stored, dict):
        return stored
    if stored.get("beyond_fidelity") is True:
        return {"not_checked": NotChecked.EARLIER_RELEASE.value, **stored}
    return {key: with_reasons(value) for key, value in stored.items()}


def with_facts(result: Result) -> Result:
    """The stored result, with the facts that its sentences state."""
    read = _READERS.get(result.rule.name)
    facts = read(result) if read else Facts()
    if result.rule.step.number > Step.DOCUMENTED.number:
        facts = replace(facts, predicted=result.message.startswith("Predicted"), quotes=_quotes(result))
    return replace(result, facts=replace(facts, from_sentences=True))


def _first_group(pattern: str, text: str) -> str:
    match = re.search(pattern, text)
    return match[1] if match else ""


def _whole_text(result: Result) -> str:
    return "\n".join((result.message, *result.evidence))


def _quotes(result: Result) -> tuple[str, ...]:
    """Its evidence, for the rules whose evidence is an event or a log."""
    return result.evidence if result.rule.name in _QUOTING else ()


def _ports(message: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", _first_group(r"\bport (\d+(?:, \d+)*)", message))))


def _volume_type(result: Result) -> str:
    return "emptyDir" if "emptyDir" in _whole_text(result) else ""


def _storage(result: Result) -> Facts:
    beside_pvc = _first_group(r" in (\S+) is on no volume: its PVC is mounted at ", result.message)
    return Facts(
        problem=Problem.PVC_MOUNTED_ELSEWHERE if beside_pvc else Problem.NO_PVC,
        server=_first_group(r"the data of (.+?) (?:in|is) ", result.message),
        data_directory=beside_pvc,
        volume_type=_volume_type(result),
    )


def _lost_writes(result: Result) -> Facts:
    problem = None
    if re.match(r"Keep \S+ on a PersistentVolumeClaim", result.fix):
        problem = Problem.NO_PVC
    elif result.fix.startswith(_BUFFERING_FIXES):
        problem = Problem.WRITES_BUFFERED
    return Facts(
        problem=problem,
        drills=(result.aspect,) if result.aspect else (),
        entries=_first_group(r"\d (?:acknowledged )?(\w+) (?:were lost|acknowledged and)", result.message),
        volume_type=_volume_type(result),
    )


def _open_connection(result: Result) -> Facts:
    return Facts(policy=_first_group(r"allowed by (\S+)", _whole_text(result)))


def _blocked_server(result: Result) -> Facts:
    denials = dict(re.findall(r"no (ingress|egress) rule allows it in ([^\s,]+)", _whole_text(result)))
    return Facts(denied=tuple(denials) or ("ingress",), policy=denials.get("egress", ""), ports=_ports(result.message))


def _host(result: Result) -> Facts:
    host = _first_group(r"^\S+ (?:names |\()([\w.-]+)", result.message)
    is_in_command = result.message.startswith("its command ")
    return Facts(variable="" if is_in_command else _first_group(r"^([\w.-]+)", result.message), host=host)


def _blocked_client(result: Result) -> Facts:
    server = _first_group(r"the ingress of (\S+ \S+)", result.message)
    denied = "ingress" if server else "egress"
    return replace(_host(result), referenced=server, denied=(denied,), ports=_ports(result.message))


def _unreachable_host(result: Result) -> Facts:
    return replace(_host(result), problem=_HOST_PROBLEMS.get(result.aspect.partition(": ")[2]))


def _bucket(result: Result) -> Facts:
    return Facts(bucket=result.aspect.removeprefix("bucket ") or _first_group(r"bucket (\S+)", result.message))


def _rejected(result: Result) -> Facts:
    is_missing = re.match(r"\S+: required", result.message, re.IGNORECASE)
    return Facts(
        problem=Problem.FIELD_MISSING if is_missing else None,
        api_version=_first_group(r"([\w./]+)'? is not served", result.message),
        field=_first_group(r"^([\w.\[\]/-]+): ", result.message),
    )


def _reference(result: Result) -> Facts:
    return Facts(
        referenced=_first_group(r"^([A-Z]\w+ [\w.-]+) (?:is|has) ", result.message),
        key=_first_group(r"has no key ([\w.-]+)", result.message),
    )


def _probe(result: Result) -> Facts:
    return Facts(probe=_first_group(r"^(\w+Probe)", result.message))


def _documented_probe(result: Result) -> Facts:
    return Facts(probe=result.aspect.replace(" probe", "Probe"))


def _start_failure_facts(result: Result) -> Facts:
    return Facts(reason=_first_group(r"\((\w+)\)\.$", result.message))


def _recovery_failure_facts(result: Result) -> Facts:
    return Facts(reason=_first_group(r": (\w+)\.$", result.message))


def _interrupted(result: Result) -> Facts:
    problem = None
    if "at once" in result.message:
        problem = Problem.ALL_PODS_DOWN
    elif "a pod was left" in result.message:
        problem = Problem.DOWN_WITH_A_POD_LEFT
    return Facts(problem=problem, drills=(result.aspect,))


def _dropped(result: Result) -> Facts:
    return Facts(drills=tuple(re.findall(r"(?:\(|; )([a-z ]+): \d+ of \d+", result.message)))


_QUOTING = frozenset(
    {"does-not-start", "does-not-recover", "upgrade-does-not-finish", "server-crashed-at-start", "server-restarted"}
    | {"bucket-missing", "not-applied"}
)
_READERS: Mapping[str, Callable[[Result], Facts]] = {
    "data-not-persistent": _storage,
    "documented-storage": _storage,
    "writes-lost": _lost_writes,
    "unsafe-flush": _lost_writes,
    "documented-open": _open_connection,
    "documented-blocked": _blocked_server,
    "server-unreachable": _blocked_server,
    "host-blocked": _blocked_client,
    "host-without-service": _host,
    "host-port-unknown": _host,
    "host-unreachable": _unreachable_host,
    "bucket-public": _bucket,
    "documented-bucket": _bucket,
    "bucket-open": _bucket,
    "api-not-served": _rejected,
    "manifest-refused": _rejected,
    "reference-missing": _reference,
    "key-missing": _reference,
    "probe-port-unknown": _probe,
    "port-undeclared": _probe,
    "variable-not-expanded": _probe,
    "documented-probes": _documented_probe,
    "does-not-start": _start_failure_facts,
    "does-not-recover": _recovery_failure_facts,
    "upgrade-does-not-finish": _recovery_failure_facts,
    "service-interrupted": _interrupted,
    "requests-dropped": _dropped,
}
