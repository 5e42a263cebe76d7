"""How pods start and stop: probes, ``preStop``, signals and order."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Any

from sim.manifests.audit.rules.probes import PROBES
from sim.servers.container import Container
from sim.verify.fixes.change import Change, Edit, Finding, NoPatchError, Verb, value_at

_ACTIONS = ("httpGet", "tcpSocket", "grpc", "exec")
_PAUSE_S = 5
_RETRIES = 6
_VARIABLE = re.compile(r"\$\(([A-Za-z_]\w*)\)")
_THEN = r"[ \t]*(?:\n|;|&&)\s*"
_ENDS_WITH_ECHO = re.compile(
    rf"(?P<head>(?:(?s:.*?){_THEN})??)(?P<program>[\w./-]+(?: [^\n;&|#]*?)?)(?:{_THEN}echo\b[^\n;&|>]*)+(?P<end>\s*)"
)
_NO_PROGRAM = frozenset({"echo", "printf", "wait", "done", "fi", "esac", "exit", "cd", "export", "set"})


def startup_probe(found: Finding) -> Change:
    """Five minutes."""
    edits = []
    for container in found.workload.containers:
        if container.name == found.result.facts.container:
            path, patience = (*container.path, "startupProbe"), {"periodSeconds": 5, "failureThreshold": 60}
            if container.spec.get("startupProbe"):
                edits += [found.set((*path, key), value, suits_all=True) for key, value in patience.items()]
            else:
                edits.append(found.set(path, _check_of(container, "livenessProbe") | patience))
    return Change("Add a startupProbe to containers that start slowly", tuple(edits))


def readiness_probe(found: Finding) -> Change:
    container = _main(found)
    if container.spec.get("readinessProbe"):
        raise NoPatchError(
            "Its readinessProbe passes too early: let it request a path that needs the started application."
        )
    check = _check_of(container, "livenessProbe") or _port_check(found, container)
    edit = found.set((*container.path, "readinessProbe"), check | {"periodSeconds": 5})
    return Change("Add a readinessProbe", (edit,))


def own_liveness(found: Finding) -> Change:
    """Which path checks only the process, its author knows. That it accepts connections is true of any."""
    probed = [each for each in found.workload.containers if each.spec.get("livenessProbe")]
    probed = [each for each in probed if each.name == found.result.aspect] or probed
    if len(probed) != 1:
        raise NoPatchError(found.result.mend)
    path = (*probed[0].path, "livenessProbe")
    timing = {key: value for key, value in value_at(found.data, path).items() if key not in _ACTIONS}
    edits = found.turn_into(path, _port_check(found, probed[0]) | timing)
    return Change("Let the livenessProbe check only the application's own port", tuple(edits))


def expand_in_shell(found: Finding) -> Change:
    """Only in the images of known servers, which have a shell."""
    edits = [edit for each in found.servers if each.known_image for edit in _probes_in_shell(found, each.container)]
    if not edits:
        raise NoPatchError(found.result.mend)
    return Change("Let a shell expand the variables in probes", tuple(edits))


def pause_before_stop(found: Finding) -> Change:
    container = _main(found)
    if found.servers or value_at(container.spec, ("lifecycle", "preStop")):
        raise NoPatchError(found.result.mend)
    grace_s = value_at(found.workload.spec, ("terminationGracePeriodSeconds",))
    edits = [found.set((*container.path, "lifecycle", "preStop"), {"sleep": {"seconds": _PAUSE_S}}, suits_all=True)]
    if isinstance(grace_s, int) and grace_s < 2 * _PAUSE_S:
        edits.append(found.set((*found.workload.path, "terminationGracePeriodSeconds"), grace_s + _PAUSE_S))
    return Change("Pause in preStop until no new request comes (Kubernetes 1.30 or later)", tuple(edits))


def exec_program(found: Finding) -> Change:
    """Where nothing but ``echo`` follows the program in its script."""
    for container in (each for each in found.workload.containers if each.name == found.result.aspect):
        key = "args" if container.spec.get("args") else "command"
        words = value_at(container.spec, (key,)) or [""]
        script = _ENDS_WITH_ECHO.fullmatch(str(words[-1]))
        if script and script["program"].split()[0] not in _NO_PROGRAM and _is_whole(script["head"]):
            text = f"{script['head']}exec {script['program']}{script['end']}"
            edit = found.set((*container.path, key, len(words) - 1), text, suits_all=True)
            return Change("Start the application with exec, so that it gets SIGTERM", (edit,))
    raise NoPatchError(found.result.mend)


def start_in_parallel(found: Finding) -> Change:
    if value_at(found.data, ("spec", "podManagementPolicy")) == "Parallel":
        raise NoPatchError(found.result.mend)
    cost = "The field is immutable: delete the StatefulSet with --cascade=orphan first, which keeps its pods."
    return Change("Start a cluster's pods together", (found.set(("spec", "podManagementPolicy"), "Parallel"),), cost)


def retry_job(found: Finding) -> Change:
    """Kubernetes' own default: about ten minutes."""
    limit = value_at(found.data, ("spec", "backoffLimit"))
    if not isinstance(limit, int) or limit >= _RETRIES:
        raise NoPatchError(found.result.mend)
    cost = "A Job that fails halfway runs again: if that can damage data, have its script wait for the server instead."
    return Change("Retry Jobs until their server is up", (found.set(("spec", "backoffLimit"), _RETRIES),), cost)


def _main(found: Finding) -> Container:
    own = [each for each in found.workload.containers if not each.init]
    if not own:
        raise NoPatchError(found.result.mend)
    return next((each for each in own if each.ports), own[0])


def _check_of(container: Container, probe: str) -> dict[str, Any]:
    written = value_at(container.spec, (probe,)) or {}
    return {key: written[key] for key in (*_ACTIONS, "timeoutSeconds") if key in written}


def _port_check(found: Finding, container: Container) -> dict[str, Any]:
    probed = (value_at(container.spec, (probe, "httpGet")) or {} for probe in PROBES)
    port = next((each["port"] for each in probed if each.get("port") and not each.get("host")), None)
    if port is None and len(container.ports) != 1:
        raise NoPatchError(found.result.mend)
    return {"tcpSocket": {"port": port or next(name or number for number, name in container.ports.items())}}


def _probes_in_shell(found: Finding, container: Container) -> Iterator[Edit]:
    def quoted(word: str) -> str:
        parts = _VARIABLE.split(word)
        return "".join(f'"${{{each}}}"' if at % 2 else each and shlex.quote(each) for at, each in enumerate(parts))

    for probe in PROBES:
        path = (probe, "exec", "command")
        words = [str(each) for each in value_at(container.spec, path) or ()]
        names = {name for each in words for name in _VARIABLE.findall(each)}
        if names and names <= container.variables.keys() and "-c" not in words:
            script = " ".join(quoted(each) or "''" for each in words)
            yield Edit(found.known, Verb.SET, (*container.path, *path), ["sh", "-c", script])


def _is_whole(script: str) -> bool:
    """It ends outside of quotes."""
    try:
        shlex.split(script, comments=True)
    except ValueError:
        return False
    return True
