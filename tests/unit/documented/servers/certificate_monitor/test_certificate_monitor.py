"""The certificate monitor's plan and metrics, and the check of its alert."""

from __future__ import annotations

import ssl
from base64 import urlsafe_b64decode
from collections.abc import Sequence

import pytest
from cryptography import x509
from sim.scenarios.edge.checks.outages import AFTER, BEFORE, DURING
from sim.scenarios.edge.checks.revocation import check_revocation

from sim.checks.findings import Findings
from sim.checks.operations import CERTIFICATE_STATUS, TLS
from sim.documented.servers.certificate_monitor.exporter import LOOKUP_SUCCESS, WINDOW_END, Monitor, certificate_id
from sim.documented.servers.certificate_monitor.plan import MONITOR
from sim.history import Observation
from sim.servers.exposition import samples
from sim.servers.traefik.certificate import issued
from sim.verdict import Status
from tests.unit.samples.contention import QUIET
from tests.unit.samples.histories.drill_histories import seen
from tests.unit.samples.topologies.plan_sample import file, plan


def _certificate() -> bytes:
    held, _ = issued("shop.example.com")
    return ssl.PEM_cert_to_DER_cert(held[held.index("-----BEGIN CERTIFICATE") :])


def test_monitor_runs_on_request_with_the_acme_server_and_is_scraped() -> None:
    stack = plan(only=(MONITOR, "prometheus"))
    assert stack.of_kind("acme-server")
    assert stack.server(MONITOR).aliases[-1] in file(stack.server("prometheus-0"), "/etc/prometheus/prometheus.yml")
    assert MONITOR not in file(plan().server("prometheus-0"), "/etc/prometheus/prometheus.yml")


def test_certificate_id_agrees_with_a_real_x509_parser() -> None:
    der = _certificate()
    parsed = x509.load_der_x509_certificate(der)
    key_identifier, serial = (urlsafe_b64decode(f"{part}==") for part in certificate_id(der).split("."))
    assert key_identifier == parsed.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value.key_identifier
    assert int.from_bytes(serial, signed=True) == parsed.serial_number


def test_window_outlives_an_outage_of_the_authority_but_not_its_certificate() -> None:
    presented = [_certificate()]
    windows = {certificate_id(presented[0]): 1000.0}
    monitor = Monitor("shop.example.com", lambda: presented[-1], windows.__getitem__)

    def scraped() -> dict[str, float]:
        return {sample.name: sample.value for sample in samples(monitor.metrics())}

    assert scraped() == {LOOKUP_SUCCESS: 1, WINDOW_END: 1000}
    windows.clear()
    assert scraped() == {LOOKUP_SUCCESS: 0, WINDOW_END: 1000}
    presented.append(_certificate())
    assert scraped() == {LOOKUP_SUCCESS: 0}


def _history(
    *, monitored: bool = True, status: str = "Revoked", during: str = "A", after: str = "B"
) -> list[Observation]:
    return [
        seen(1.0, CERTIFICATE_STATUS, phase=BEFORE, serial="A", status="Valid", monitored=monitored),
        seen(2.0, CERTIFICATE_STATUS, phase=DURING, serial="A", status=status),
        seen(3.0, TLS, phase=DURING, serial=during),
        seen(60.0, TLS, phase=AFTER, serial=after),
    ]


@pytest.mark.parametrize(
    ("history", "wanted", "words"),
    [
        (_history(), Status.PASS, ""),
        (_history(after="A"), Status.FAIL, "was not replaced"),
        (_history(monitored=False), Status.UNKNOWN, "no valid certificate was monitored"),
        (_history(status="Valid"), Status.UNKNOWN, "reports no certificate as revoked"),
        (_history(during="B"), Status.UNKNOWN, "did not keep presenting"),
        ([], Status.UNKNOWN, "no valid certificate"),
    ],
)
def test_alert_is_due_only_for_a_revoked_certificate_in_use(
    history: Sequence[Observation], wanted: Status, words: str
) -> None:
    findings = Findings(contention=QUIET)
    check_revocation(history, findings)
    verdict = findings.verdict(lambda _: "")
    assert verdict.status is wanted, verdict
    assert words in verdict.reason
