"""Of all that the pods ask for, what is listed as missing, and under which name."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from sim.clock import SteppedClock
from sim.cluster.capabilities import ON_OWN_CLUSTER
from sim.cluster.nodes.attempts import Opened
from sim.history import History
from sim.verify.cluster import missing
from sim.verify.cluster.recorder import Recorder
from sim.verify.events.start import Missing
from tests.unit.samples.verifications.verify_live_sample import deployment, service
from tests.unit.verify.supplied.samples import object_of, supplied, web

_POD = "192.0.2.50"
_SETTINGS = """
[supply.values.keys]
url = "https://hidden.example.net/a"
hook = "https://pay.example.com/hooks/team/password"
[supply.servers."pay.example.com"]
answers = []
"""


@pytest.fixture
def watched(tmp_path, monkeypatch):
    """Returns a function that gives the platform what its pod has asked for, and returns what is on record."""
    variables = {"LOGIN_URL": "ldaps://dc.example.org", "OTHER_URL": "<keys/url", "HOOK": "<keys/hook", "A_HOST": "dbb"}
    (tmp_path / "compose.yaml").write_text("services: {openldap: {image: example/directory, expose: [636]}}")
    supplies = supplied(tmp_path, web(**variables), deployment("db"), service("db", 80), settings=_SETTINGS)
    workloads = supplies.inventory.workloads
    platform = SimpleNamespace(
        inventory=supplies.inventory,
        supplies=supplies,
        recorder=Recorder(History(), SteppedClock(), 0.0, "starts"),
        programs=lambda: [workload for workload in workloads if workload.name == "web"],
        running=lambda: workloads,
        view=SimpleNamespace(pods=lambda _workload: [{"status": {"podIP": _POD}}]),
    )

    def watch(names=(), connections=(), paths=()):
        stub = object_of(supplies, "Service", "supplied-pay-example-com")["spec"]["clusterIP"]
        attempts = SimpleNamespace(
            unknown_names=lambda: {("192.0.2.99", "of-another-pod.example.com"), *((_POD, name) for name in names)},
            connections=lambda: {Opened(_POD, address or stub, port) for address, port in connections},
        )
        platform.cluster = SimpleNamespace(capabilities=ON_OWN_CLUSTER, attempts=lambda: attempts)
        monkeypatch.setattr(missing, "unanswered_by", lambda *_: [(_POD, "POST", path) for path in paths])
        missing.record_missing(platform)
        return Missing.all_in(platform.recorder.history)

    return watch


def test_names_of_the_cluster_and_open_ports_are_not_missing(watched):
    names = "db", "db.shop", "dbb", "web-5d8f-x2", "unknown.sim.internal", "metadata.google.internal", "_a._tcp.b.com"
    assert watched(names, [("", 443), ("10.96.0.1", 443), ("169.254.169.254", 80)]) == []


def test_a_host_is_listed_once_with_what_its_configuration_and_compose_say(watched):
    watched(["dc.example.org"])
    (event,) = watched(["dc.example.org"])
    assert (event.server, event.scheme, event.port, event.compose) == ("dc.example.org", "ldaps", 636, "openldap")


def test_a_host_from_a_secret_is_named_by_its_variable(watched):
    assert [event.server for event in watched(["hidden.example.net"])] == ["OTHER_URL"]


def test_an_address_outside_and_another_port_of_a_supplied_host_are_listed(watched):
    events = watched(connections=[("", 7000), ("198.51.100.7", 389)])
    assert [(event.server, event.port, event.is_supplied) for event in events] == [
        ("pay.example.com", 7000, True),
        ("198.51.100.7", 389, False),
    ]


def test_a_path_loses_its_ids_and_what_a_secret_has(watched):
    events = watched(paths=["/v1/charges/ch_81/refund", "/v1/charges/ch_82/refund", "/hooks/team/password"])
    assert [event.path for event in events] == ["/v1/charges/*/refund", "/hooks/*/*"]
