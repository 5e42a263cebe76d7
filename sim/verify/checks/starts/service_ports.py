"""Step 3: whether each port of each Service leads to a program."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.history import Observation
from sim.manifests.discover.model import Workload
from sim.result import Details, Result, Rule, Severity, Step
from sim.verdict import Fidelity
from sim.verify.checks.subjects import Subjects
from sim.verify.events.start import ServicePortCheck

DEAD_PORT = Rule(
    "service-port-dead",
    Step.STARTS,
    Severity.ERROR,
    "Nothing listens on a Service's targetPort",
    promise="Services forward to ports that accept connections",
    finds="A connection to a TCP port of a Service is refused or times out, although its pods are Ready. Behind a "
    "stand-in, which listens only on the declared ports, it is a warning.",
    reason="The rollout succeeds and the pods look healthy, but no client of the Service gets an answer.",
    fix="Set its targetPort to the port on which the container listens.",
)


def judge_service_ports(observations: Sequence[Observation], subjects: Subjects) -> Iterator[Result]:
    for connection in ServicePortCheck.all_in(observations):
        yield _judge_port(connection, subjects)


def port_aspect(number: int) -> str:
    """The aspect of the results for that port of a Service."""
    return f"port {number}"


def _judge_port(connection: ServicePortCheck, subjects: Subjects) -> Result:
    subject = connection.target
    service = next(service for service in subjects.inventory.services if str(service.id) == subject)
    index = [port.number for port in service.ports].index(connection.port)
    port = service.ports[index]
    details: Details = {
        "aspect": port_aspect(port.number),
        "place": subjects.place(subject, "spec", "ports", index, "targetPort"),
        "fidelity": Fidelity.STAND_IN if connection.stand_in else Fidelity.DOCUMENTED,
    }
    if connection.is_ok:
        return DEAD_PORT.passed(subject, f"Port {port.number} accepts connections.", **details)
    evidence = [connection.message, f"its pods declare: {_declared_ports(service.workloads) or 'no port'}"]
    if connection.stand_in and isinstance(port.target, int):
        evidence.append("a stand-in listens on the declared ports; the real application may listen on others")
        details["severity"] = Severity.WARNING
        details["fix"] = f"If the application listens on {port.target}, declare that port. If not, correct targetPort."
    message = f"Port {port.number} forwards to port {port.target}, which refuses connections or times out."
    return DEAD_PORT.failed(subject, message, *evidence, **details)


def _declared_ports(workloads: Sequence[Workload]) -> str:
    containers = [container for workload in workloads for container in workload.containers]
    numbers = {number for container in containers for number in container.ports}
    return ", ".join(map(str, sorted(numbers)))
