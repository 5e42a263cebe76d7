"""A Service's port without a target is an error only if that breaks something."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from sim.verify.deployment.service_ports import _attempts
from tests.unit.samples.audit_mistakes import manifest, service, workload
from tests.unit.samples.auditing import audit_manifests
from tests.unit.samples.verifications.verify_sample import inventory_of

_WORKING = "name: web, port: 80, targetPort: http"


def _web(number: int = 9090, other: str = _WORKING) -> str:
    return workload("web") + service("web", f"{other}}}, {{name: extra, port: {number}, targetPort: absent")


def _severities(folder: Path, text: str) -> list[str]:
    (folder / "app.yaml").write_text(text)
    findings = audit_manifests(folder, folder).findings
    return [each.severity for each in findings if each.rule.name == "service-port-unknown"]


def _custom(kind: str, spec: str) -> str:
    return manifest(kind, "it", f"spec: {{{spec}}}").replace("apiVersion: v1", "apiVersion: example.org/v1")


_USERS = {
    "Ingress by number": manifest(
        "Ingress", "in", "spec: {defaultBackend: {service: {name: web, port: {number: NUMBER}}}}"
    ),
    "Ingress by name": manifest("Ingress", "in", "spec: {defaultBackend: {service: {name: web, port: {name: NAME}}}}"),
    "HTTPRoute": manifest(
        "HTTPRoute", "in", "spec: {rules: [{backendRefs: [{name: web, namespace: shop, port: NUMBER}]}]}", "edge"
    ),
    "VirtualService": _custom(
        "VirtualService", "http: [{route: [{destination: {host: web, port: {number: NUMBER}}}]}]"
    ),
    "OpenShift's Route": _custom("Route", "to: {kind: Service, name: web}, port: {targetPort: NAME}"),
    "monitor": manifest(
        "ServiceMonitor", "it", "spec: {selector: {matchLabels: {app: web}}, endpoints: [{port: NAME}]}"
    ),
    "URL": workload("client", "env: [{name: TARGET, value: 'http://web:NUMBER/a'}]"),
    "two variables": workload("client", "env: [{name: WEB_HOST, value: web}, {name: WEB_PORT, value: 'NUMBER'}]"),
    "argument": workload("client", "args: ['--upstream=web.shop.svc:NUMBER']"),
    "script": workload("client", "command: [sh, -c, 'until nc -z web NUMBER; do sleep 1; done']"),
    "file": manifest("ConfigMap", "proxy", "data: {nginx.conf: 'upstream a { server web:NUMBER; }'}"),
}


@pytest.mark.parametrize("user", _USERS)
@pytest.mark.parametrize(("number", "name", "severity"), [(9090, "extra", "error"), (80, "web", "warning")])
def test_it_is_an_error_if_something_uses_that_port(
    tmp_path: Path, user: str, number: int, name: str, severity: str
) -> None:
    text = _USERS[user].replace("NAME", name).replace("NUMBER", str(number))
    assert _severities(tmp_path, _web() + text) == [severity]


@pytest.mark.parametrize(
    "other",
    [
        "",
        manifest("ConfigMap", "proxy", "data: {nginx.conf: '# server web:9090;'}"),
        manifest("ConfigMap", "proxy", "data: {upstream: 'web:9090'}", "elsewhere"),
        manifest("ServiceMonitor", "it", "spec: {selector: {matchLabels: {app: api}}, endpoints: [{port: extra}]}"),
        _custom("Gateway", "listeners: [{name: web, port: 9090}]"),
    ],
)
def test_what_only_looks_like_a_use_leaves_it_a_warning(tmp_path: Path, other: str) -> None:
    assert _severities(tmp_path, _web() + other) == ["warning"]


def test_it_is_an_error_if_no_port_works(tmp_path: Path) -> None:
    assert _severities(tmp_path, _web(other="name: web, port: 80, targetPort: htpp")) == ["error", "error"]


@pytest.mark.parametrize(("number", "severity"), [(443, "error"), (9090, "warning")])
def test_a_webhook_without_a_port_uses_443(tmp_path: Path, number: int, severity: str) -> None:
    hooks = "webhooks: [{name: a.example.org, clientConfig: {service: {name: web, namespace: shop}}}]"
    assert _severities(tmp_path, _web(number) + manifest("ValidatingWebhookConfiguration", "it", hooks)) == [severity]


@pytest.mark.parametrize(("number", "severity"), [(5432, "error"), (9187, "warning")])
def test_a_client_without_a_port_uses_the_servers_default(tmp_path: Path, number: int, severity: str) -> None:
    server = _web(number).replace("web:1", "postgres:16").replace("8080}", "8080}, {containerPort: 5432}")
    assert _severities(tmp_path, server + workload("client", "env: [{name: DB_HOST, value: web}]")) == [severity]


@pytest.mark.parametrize(("address", "tried"), [("web:80", [80]), ("web:9090", [80, 9090])])
def test_step_3_does_not_fail_for_a_spare_port(address: str, tried: list[int]) -> None:
    inventory = inventory_of(_web() + workload("client", f"env: [{{name: WEB_ADDR, value: '{address}'}}]"))
    platform = SimpleNamespace(
        inventory=inventory, running=lambda: inventory.workloads, has_stand_in=lambda _: True, mesh=lambda _: ""
    )
    assert [attempt.port.number for attempt in _attempts(platform)] == tried
