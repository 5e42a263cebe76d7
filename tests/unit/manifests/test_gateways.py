"""Routes of the Gateway API that no listener accepts, and references without a ReferenceGrant."""

from __future__ import annotations

import pytest

from tests.unit.samples.audit_mistakes import gateway, grant, manifest, route, service, workload
from tests.unit.samples.auditing import audit_manifests

_HTTP = "name: http, port: 80, protocol: HTTP"
_ALL = f"{_HTTP}, allowedRoutes: {{namespaces: {{from: All}}}}"
_BY_LABEL = _HTTP + ", allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {%s}}}}"
_IN_INFRA = "name: edge, namespace: infra"
_WEB = workload("web") + service("web")
_TO_SHOP = route(backend="name: web, namespace: shop, port: 80", namespace="infra")
_WITH_CERTIFICATE = gateway(
    "name: s, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: tls, namespace: shop}]}", "infra"
) + manifest("Secret", "tls")


def _for_hosts(of_listener, of_route):
    return gateway(f"{_HTTP}, hostname: '{of_listener}'") + route(more=f"hostnames: [{of_route}]")


def _found(folder, text, rule):
    (folder / "app.yaml").write_text(text)
    findings = audit_manifests(folder, folder).findings
    return [(finding.severity, finding.message) for finding in findings if finding.rule.name == rule]


@pytest.mark.parametrize(
    ("text", "severity", "words"),
    [
        (gateway(namespace="infra") + route(_IN_INFRA), "error", "no routes from namespace shop"),
        (gateway(_BY_LABEL % "a: b", "infra") + route(_IN_INFRA) + manifest("Namespace", "shop"), "error", "no routes"),
        (gateway(_BY_LABEL % "kubernetes.io/metadata.name: web", "infra") + route(_IN_INFRA), "error", "no routes"),
        (gateway() + route("name: edge, sectionName: https"), "error", "the name https, only http"),
        (gateway() + route("name: edge, port: 443"), "error", "the port 443, only 80"),
        (gateway() + route(kind="TCPRoute"), "error", "takes a TCPRoute"),
        (gateway("name: t, port: 53, protocol: TCP") + route(kind="UDPRoute"), "error", "takes a UDPRoute"),
        (
            gateway(f"{_HTTP}, allowedRoutes: {{kinds: [{{kind: HTTPRoute}}]}}") + route(kind="GRPCRoute"),
            "error",
            "GRPC",
        ),
        (_for_hosts("a.example.org", "b.example.org"), "error", "not for b.example.org"),
        (_for_hosts("*.example.org", "example.org"), "error", "not for example.org"),
        (_for_hosts("*.example.org", "badexample.org"), "error", "not for badexample.org"),
        (gateway() + route("name: edge, port: 443}, {name: elsewhere"), "warning", "the port 443"),
        (gateway(namespace="infra") + route(_IN_INFRA, namespace=""), "warning", "no routes"),
        (gateway(_ALL, "infra") + route(), "warning", "is in namespace infra"),
    ],
)
def test_a_route_that_no_listener_accepts(tmp_path, text, severity, words):
    ((found_severity, message),) = _found(tmp_path, text, "route-not-accepted")
    assert (found_severity, words in message) == (severity, True), message


@pytest.mark.parametrize(
    "text",
    [
        gateway() + route("name: edge, sectionName: http, port: 80"),
        gateway() + route(kind="GRPCRoute"),
        gateway("name: t, port: 443, protocol: TLS") + route(kind="TLSRoute"),
        gateway("name: t, port: 1, protocol: example.org/own") + route(),
        gateway(_ALL, "infra") + route(_IN_INFRA),
        gateway(_BY_LABEL % "a: b", "infra") + route(_IN_INFRA) + manifest("Namespace", "shop", labels="a: b"),
        gateway(_BY_LABEL % "a: b", "infra") + route(_IN_INFRA),
        _for_hosts("*.example.org", "other.org, a.b.example.org"),
        _for_hosts("a.example.org", "'*.example.org'"),
        _for_hosts("*.a.example.org", "'*.example.org'"),
        _for_hosts("a.example.org", ""),
        route(_IN_INFRA),
        gateway() + route("name: edge, kind: Service, group: '', port: 8080"),
        gateway().replace("gateway.networking.k8s.io", "networking.istio.io") + route("name: edge, port: 1"),
    ],
)
def test_a_route_that_is_or_may_be_accepted(tmp_path, text):
    assert _found(tmp_path, text, "route-not-accepted") == []


@pytest.mark.parametrize(
    ("text", "severities"),
    [
        (gateway(namespace="infra") + _TO_SHOP + _WEB, ["error"]),
        (gateway(namespace="infra") + _TO_SHOP + _WEB + grant(), []),
        (gateway(namespace="infra") + _TO_SHOP + _WEB + grant(to="kind: Service, name: web"), []),
        (gateway(namespace="infra") + _TO_SHOP + _WEB + grant(to="kind: Service, name: db"), ["error"]),
        (gateway(namespace="infra") + _TO_SHOP + _WEB + grant("GRPCRoute"), ["error"]),
        (gateway(namespace="infra") + _TO_SHOP + _WEB + grant(namespace="infra"), ["error"]),
        (gateway(namespace="infra") + _TO_SHOP, []),
        (_TO_SHOP + _WEB, ["warning"]),
        (_TO_SHOP.replace("name: edge", "name: web, kind: Service, group: ''") + _WEB, []),
        (_WITH_CERTIFICATE, ["error"]),
        (_WITH_CERTIFICATE + grant("Gateway", "kind: Secret"), []),
    ],
)
def test_a_reference_to_another_namespace_needs_a_grant_there(tmp_path, text, severities):
    assert [severity for severity, _ in _found(tmp_path, text, "reference-grant-missing")] == severities
