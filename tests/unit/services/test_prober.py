"""The prober process, which tests connections, by itself on loopback: no pod, no container engine, no privileges."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from sim.services.prober.names import _question, _read
from sim.services.prober.outcomes import CONNECTED, DROPPED, FAILED, NAME_NOT_FOUND, NO_ROUTE, REFUSED, failure
from tests.unit.samples.reserved_ports import reserved_port

_ROOT = Path(__file__).parents[3]
_LOOPBACK = "127.0.0.1"


class ProberProcess:
    """A running prober that takes a JSON request on each line and answers with a line."""

    def __init__(self) -> None:
        self.process = subprocess.Popen(
            [sys.executable, "-S", "-m", "sim.services.prober"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            cwd=_ROOT,
        )

    def ask(self, **request: Any) -> dict[str, Any]:
        assert self.process.stdin is not None
        assert self.process.stdout is not None
        self.process.stdin.write(json.dumps(request) + "\n")
        self.process.stdin.flush()
        answer: dict[str, Any] = json.loads(self.process.stdout.readline())
        return answer


@pytest.fixture(scope="module")
def prober() -> Iterator[ProberProcess]:
    found = ProberProcess()
    yield found
    found.process.communicate(timeout=60)
    assert found.process.returncode == 0


@pytest.fixture
def port() -> Iterator[int]:
    """A TCP port for the prober to listen on."""
    with reserved_port() as reserved:
        yield reserved


def _free_udp_port() -> int:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind((_LOOPBACK, 0))
        port: int = probe.getsockname()[1]
        return port


def _outcomes(prober: ProberProcess, *edges: tuple[str, str, str, int, str | None]) -> list[str]:
    return [answer[0] for answer in prober.ask(op="probe", edges=edges, timeout_s=0.3)["answers"]]


def test_probe_distinguishes_connected_refused_and_dropped_over_tcp_and_udp(prober: ProberProcess, port: int) -> None:
    with (
        reserved_port() as unused_port,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent_socket,
        socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as refusing_socket,
    ):
        silent_socket.bind((_LOOPBACK, 0))
        refusing_socket.bind((_LOOPBACK, 0))
        refusing_socket.connect(refusing_socket.getsockname())  # keeps its port, and refuses all other senders
        udp_port = _free_udp_port()
        assert prober.ask(op="listen", at=[["node", "TCP", port], ["node", "UDP", udp_port]]) == {"errors": ["", ""]}
        assert _outcomes(
            prober,
            ("node", _LOOPBACK, "TCP", port, None),
            ("node", _LOOPBACK, "TCP", unused_port, None),
            ("node", _LOOPBACK, "UDP", udp_port, None),
            ("node", _LOOPBACK, "UDP", refusing_socket.getsockname()[1], None),
            ("node", _LOOPBACK, "UDP", silent_socket.getsockname()[1], None),
        ) == [CONNECTED, REFUSED, CONNECTED, REFUSED, DROPPED]
    prober.ask(op="listen", at=[])


def test_probe_reports_the_servers_greeting_or_that_none_came(prober: ProberProcess, port: int) -> None:
    prober.ask(op="listen", at=[["node", "TCP", port]])
    with socket.create_server((_LOOPBACK, 0)) as silent_socket:
        edges = [
            ("node", _LOOPBACK, "TCP", port, ""),
            ("node", _LOOPBACK, "TCP", silent_socket.getsockname()[1], "hello"),
        ]
        greeted, silent = prober.ask(op="probe", edges=edges, timeout_s=0.3)["answers"]
    assert greeted[2] == f"sim-listener node {port}\n"
    assert (silent[0], silent[2]) == (CONNECTED, "no greeting")
    prober.ask(op="listen", at=[])


def test_500_unanswered_udp_probes_time_out_together(prober: ProberProcess) -> None:
    """Each waits 300 ms; one after another they would take 150 s."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent_socket:
        silent_socket.bind((_LOOPBACK, 0))
        edges = [("node", _LOOPBACK, "UDP", silent_socket.getsockname()[1], None)] * 500
        answers = prober.ask(op="probe", edges=edges, timeout_s=0.3)["answers"]
    assert {answer[0] for answer in answers} == {DROPPED}
    assert len(answers) == 500
    assert max(answer[1] for answer in answers) < 100 * 300


def test_unknown_network_namespace_is_a_prober_failure_and_a_dead_process_missing(prober: ProberProcess) -> None:
    """Neither may look like a connection that a policy blocked."""
    assert _outcomes(prober, ("nowhere", _LOOPBACK, "TCP", 80, None)) == [FAILED]
    assert list(prober.ask(op="hold", pods={"gone": 2**22 + 1})["missing"]) == ["gone"]


def test_listening_on_a_port_in_use_returns_an_error(prober: ProberProcess) -> None:
    """Without its listener, every connection to the port would look refused."""
    with socket.create_server((_LOOPBACK, 0)) as taken:
        errors = prober.ask(op="listen", at=[["node", "TCP", taken.getsockname()[1]]])["errors"]
    assert "use" in errors[0]


def test_open_connection_answers_until_its_listener_closes(prober: ProberProcess, port: int) -> None:
    prober.ask(op="listen", at=[["node", "TCP", port]])
    assert prober.ask(op="open", flows=[["f", "node", _LOOPBACK, port]], timeout_s=60)["answers"][0][0] == CONNECTED
    assert prober.ask(op="ask", flows=["f"], timeout_s=60)["answers"][0][2] == "still there?\n"
    prober.ask(op="listen", at=[])
    assert prober.ask(op="ask", flows=["f"], timeout_s=60)["answers"][0][0] == REFUSED
    assert prober.ask(op="ask", flows=["g"], timeout_s=1)["answers"][0][0] == FAILED
    prober.ask(op="shut")


def test_invalid_requests_return_an_error_and_the_prober_keeps_running(prober: ProberProcess) -> None:
    assert "no operation" in prober.ask(op="dance")["error"]
    assert "KeyError" in prober.ask(op="probe", timeout_s=1)["error"]
    assert prober.ask(op="probe", edges=[], timeout_s=1) == {"answers": []}


@pytest.mark.parametrize(
    ("error", "outcome"),
    [
        (111, REFUSED),
        (1, DROPPED),
        (101, NO_ROUTE),
        (113, NO_ROUTE),
        (24, FAILED),
        (OSError(104, "reset"), REFUSED),
        (KeyError("x"), FAILED),
    ],
)
def test_each_os_error_maps_to_a_probe_outcome(error: OSError | KeyError | int, outcome: str) -> None:
    """An error that says nothing about the connection, such as 24 (too many open files), is a prober failure."""
    assert failure(error, 0.0)[0] == outcome


def _dns_response(code: int, *addresses: str) -> tuple[bytes, int]:
    question = _question("a.b.")
    header = question[:2] + bytes([0x81, 0x80 | code]) + question[4:6] + len(addresses).to_bytes(2, "big") + bytes(4)
    records = b"".join(
        b"\xc0\x0c" + bytes([0, 1, 0, 1, 0, 0, 0, 9, 0, 4]) + socket.inet_aton(address) for address in addresses
    )
    return header + question[12:] + records, len(question)


@pytest.mark.parametrize(
    ("code", "addresses", "outcome", "evidence"),
    [
        (0, ("10.0.0.2", "10.0.0.1"), CONNECTED, "10.0.0.1 10.0.0.2"),
        (0, (), NAME_NOT_FOUND, ""),
        (3, (), NAME_NOT_FOUND, "response code 3"),
        (2, (), FAILED, "response code 2"),
    ],
)
def test_dns_response_maps_to_an_outcome_and_evidence(
    code: int, addresses: tuple[str, ...], outcome: str, evidence: str
) -> None:
    answer, place = _dns_response(code, *addresses)
    read = _read(answer, place, 0.0)
    assert (read[0], read[2]) == (outcome, evidence)


def test_every_udp_probe_has_a_new_source_port(prober: ProberProcess) -> None:
    """With a reused port, connection tracking would take a probe for an older flow that a former policy allowed."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as receiver:
        receiver.bind((_LOOPBACK, 0))
        receiver.settimeout(60)
        edge = ("node", _LOOPBACK, "UDP", receiver.getsockname()[1], None)
        seen = []
        for _ in range(20):
            prober.ask(op="probe", edges=[edge] * 50, timeout_s=0.01)
            seen += [receiver.recvfrom(256)[1][1] for _ in range(50)]
    assert len(set(seen)) == len(seen) == 1000
