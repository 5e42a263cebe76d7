"""How pods start and stop: probes, ``preStop``, signals and order."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Any

from sim.manifests.audit.rules.probes import PROBES
from sim.servers.discovered.container import Container
from sim.verify.fixes.change import NO_RISK, Change, Edit, Finding, NoPatchError, Verb, value_at

_ACTIONS = ("httpGet", "tcpSocket", "grpc", "exec")
_PRE_STOP_SLEEP_S = 5
_RETRIES = 6
_VARIABLE = re.compile(r"\$\(([A-Za-z_]\w*)\)")
_THEN = r"[ \t]*(?:\n|;|&&)\s*"
_ENDS_WITH_ECHO = re.compile(
    rf"(?P<head>(?:(?s:.*?){_THEN})??)(?P<program>[\w./-]+(?: [^\n;&|#]*?)?)(?:{_THEN}echo\b[^\n;&|>]*)+(?P<end>\s*)"
)
_NO_PROGRAM = frozenset(
    {"echo", "printf", "wait", "done", "fi", "esac", "exit", "cd", "export", "set"}
    | {".", "source", "eval", "exec", "time", "trap", "command", "unset", "umask", "ulimit", "read"}
)
_MAY_NOT_LISTEN = "the application may not listen on the port that it declares"


def startup_probe(finding: Finding) -> Change:
    """Gives the container five minutes to start, in a new or an existing startupProbe."""
    edits = []
    for container in finding.workload.containers:
        if container.name == finding.result.facts.container:
            path = (*container.path, "startupProbe")
            patience = {"periodSeconds": 5, "failureThreshold": 60}
            if container.spec.get("startupProbe"):
                edits += [finding.set((*path, key), value, suits_all=True) for key, value in patience.items()]
            else:
                edits.append(finding.set(path, _check_of(container, "livenessProbe") | patience))
    return Change(
        "Add a startupProbe to containers that start slowly", tuple(edits), risk=NO_RISK, switched_field="startupProbe"
    )


def readiness_probe(finding: Finding) -> Change:
    container = _main(finding)
    if container.spec.get("readinessProbe"):
        raise NoPatchError(
            "Its readinessProbe passes too early: let it request a path that needs the started application."
        )
    liveness_check = _check_of(container, "livenessProbe")
    check = liveness_check or _port_check(finding, container)
    edit = finding.set((*container.path, "readinessProbe"), check | {"periodSeconds": 5})
    return Change(
        "Add a readinessProbe",
        (edit,),
        risk=NO_RISK if liveness_check else _MAY_NOT_LISTEN,
        switched_field="readinessProbe",
    )


def own_liveness(finding: Finding) -> Change:
    """Makes the livenessProbe a TCP check. Only its author knows a path that checks nothing but the process."""
    probed = [container for container in finding.workload.containers if container.spec.get("livenessProbe")]
    candidates = [container for container in probed if container.name == finding.result.aspect] or probed
    if len(candidates) != 1:
        raise NoPatchError(finding.result.fix)
    path = (*candidates[0].path, "livenessProbe")
    timing = {key: value for key, value in value_at(finding.data, path).items() if key not in _ACTIONS}
    edits = finding.turn_into(path, _port_check(finding, candidates[0]) | timing)
    risk = NO_RISK if _http_probe_port(candidates[0]) else _MAY_NOT_LISTEN
    return Change("Let the livenessProbe check only the application's own port", tuple(edits), risk=risk)


def expand_in_shell(finding: Finding) -> Change:
    """Runs probes' commands in a shell. Only the images of known servers surely have one."""
    edits = [
        edit for server in finding.servers if server.known_image for edit in _probes_in_shell(finding, server.container)
    ]
    if not edits:
        raise NoPatchError(finding.result.fix)
    return Change("Let a shell expand the variables in probes", tuple(edits), risk=NO_RISK)


def pause_before_stop(finding: Finding) -> Change:
    container = _main(finding)
    if finding.servers or value_at(container.spec, ("lifecycle", "preStop")):
        raise NoPatchError(finding.result.fix)
    grace_s = value_at(finding.workload.spec, ("terminationGracePeriodSeconds",))
    edits = [
        finding.set(
            (*container.path, "lifecycle", "preStop"), {"sleep": {"seconds": _PRE_STOP_SLEEP_S}}, suits_all=True
        )
    ]
    if isinstance(grace_s, int) and grace_s < 2 * _PRE_STOP_SLEEP_S:
        edits.append(
            finding.set((*finding.workload.path, "terminationGracePeriodSeconds"), grace_s + _PRE_STOP_SLEEP_S)
        )
    title = "Pause in preStop until no new request comes (Kubernetes 1.30 or later)"
    return Change(title, tuple(edits), risk="Kubernetes before 1.30 rejects a sleep action")


def exec_program(finding: Finding) -> Change:
    """Puts ``exec`` before the program, where nothing but ``echo`` follows it in its script."""
    for container in finding.workload.containers:
        if container.name != finding.result.aspect:
            continue
        key = "args" if container.spec.get("args") else "command"
        words = value_at(container.spec, (key,)) or [""]
        script = _ENDS_WITH_ECHO.fullmatch(str(words[-1]))
        if (
            script
            and _is_program(script["program"].split()[0], script["head"])
            and _ends_outside_quotes(script["head"])
        ):
            text = f"{script['head']}exec {script['program']}{script['end']}"
            edit = finding.set((*container.path, key, len(words) - 1), text, suits_all=True)
            return Change("Start the application with exec, so that it gets SIGTERM", (edit,), risk=NO_RISK)
    raise NoPatchError(finding.result.fix)


def start_in_parallel(finding: Finding) -> Change:
    if value_at(finding.data, ("spec", "podManagementPolicy")) == "Parallel":
        raise NoPatchError(finding.result.fix)
    cost = "The field is immutable: delete the StatefulSet with --cascade=orphan first, which keeps its pods."
    edit = finding.set(("spec", "podManagementPolicy"), "Parallel")
    risk = "its pods may rely on the order in which they start"
    return Change("Start a cluster's pods together", (edit,), cost, risk=risk, needs_manual_step=True)


def retry_job(finding: Finding) -> Change:
    """Raises backoffLimit to Kubernetes' own default, which retries for about ten minutes."""
    limit = value_at(finding.data, ("spec", "backoffLimit"))
    if not isinstance(limit, int) or limit >= _RETRIES:
        raise NoPatchError(finding.result.fix)
    cost = "A Job that fails halfway runs again: if that can damage data, have its script wait for the server instead."
    edit = finding.set(("spec", "backoffLimit"), _RETRIES)
    return Change("Retry Jobs until their server is up", (edit,), cost, risk="the Job may not be safe to repeat")


def _main(finding: Finding) -> Container:
    """The first container with a port, or else the first; never an init container."""
    running = [container for container in finding.workload.containers if not container.init]
    if not running:
        raise NoPatchError(finding.result.fix)
    return next((container for container in running if container.ports), running[0])


def _check_of(container: Container, probe: str) -> dict[str, Any]:
    """What a probe checks, without its schedule."""
    written = value_at(container.spec, (probe,)) or {}
    return {key: written[key] for key in (*_ACTIONS, "timeoutSeconds") if key in written}


def _port_check(finding: Finding, container: Container) -> dict[str, Any]:
    """A TCP check of the port that an HTTP probe uses, or else of the container's only port."""
    if port := _http_probe_port(container):
        return {"tcpSocket": {"port": port}}
    if len(container.ports) != 1:
        raise NoPatchError(finding.result.fix)
    ((number, name),) = container.ports.items()
    return {"tcpSocket": {"port": name or number}}


def _http_probe_port(container: Container) -> Any:
    """The port of the first HTTP probe of the container itself; None without one."""
    requests = (value_at(container.spec, (probe, "httpGet")) or {} for probe in PROBES)
    return next((request["port"] for request in requests if request.get("port") and not request.get("host")), None)


def _is_program(word: str, script_before: str) -> bool:
    """Whether ``exec`` can start it: it is neither the shell's own command nor a function of the script."""
    is_function = re.search(rf"(?<![\w-]){re.escape(word)}\s*\(\)|\bfunction\s+{re.escape(word)}\b", script_before)
    return word not in _NO_PROGRAM and not is_function


def _probes_in_shell(finding: Finding, container: Container) -> Iterator[Edit]:
    for probe in PROBES:
        path = (probe, "exec", "command")
        words = [str(word) for word in value_at(container.spec, path) or ()]
        names = {name for word in words for name in _VARIABLE.findall(word)}
        if names and names <= container.variables.keys() and "-c" not in words:
            script = " ".join(map(_quote_for_shell, words))
            yield Edit(finding.object_id, Verb.SET, (*container.path, *path), ["sh", "-c", script])


def _quote_for_shell(word: str) -> str:
    """Quotes the word, with ``"${NAME}"`` for each ``$(NAME)``."""
    quoted = ""
    for position, part in enumerate(_VARIABLE.split(word)):
        is_variable = position % 2 == 1
        if is_variable:
            quoted += f'"${{{part}}}"'
        elif part:
            quoted += shlex.quote(part)
    return quoted or "''"


def _ends_outside_quotes(script: str) -> bool:
    try:
        shlex.split(script, comments=True)
    except ValueError:
        return False
    return True
