"""What an HTTPRoute forwards, and where a URL or a journey with a public host leads."""

from __future__ import annotations

import pytest

from sim.errors import BadInput
from sim.manifests.discover.connections.ingress_routes import https_hosts, ingress_routes
from sim.verify.observers.http.http_load import target_of
from sim.verify.observers.http.request_paths import routes_of
from sim.verify.observers.journeys.entrances import Entrances
from sim.verify.options import LiveOptions
from tests.unit.samples.routes import GATEWAY_API, NGINX, http_route, ingress, to
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made, service

_HOST = "shop.example.org"
_API = {"path": {"value": "/api"}}


def _inventory(*objects):
    return inventory_of(deployment("web"), service("web", 80), deployment("api"), service("api", 80), *objects)


def _rewrite(**fields):
    return {"type": "URLRewrite", "urlRewrite": fields}


def _setting(header):
    return {"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": [{"name": header, "value": "1"}]}}


@pytest.mark.parametrize(
    ("rule", "forwarded"),
    [
        (to("api"), f"{_HOST}/"),
        (to("api", _API), f"{_HOST}/api"),
        (to("api", _API | {"method": "GET"}), f"{_HOST}/api"),
        (to("api", _API, filters=[_rewrite(path={"replacePrefixMatch": "/"})]), f"{_HOST}/"),
        (to("api", _API, filters=[_rewrite(path={"replacePrefixMatch": "/v2/"}, hostname="inner")]), "inner/v2"),
        (to("api", _API, filters=[_rewrite(path={"replaceFullPath": "/all"})]), f"{_HOST}/all"),
        (to("api", {"path": {"type": "RegularExpression", "value": "/api/.*"}}), f"{_HOST}/api/"),
        (to("api", filters=[{"type": "RequestMirror"}, _setting("X-Forwarded-Proto")]), f"{_HOST}/"),
        (to("api", {"path": {"type": "RegularExpression", "value": "/api/[0-9]+"}}), None),
        (to("api", _API | {"method": "POST"}), None),
        (to("api", {"headers": [{"name": "version", "value": "2"}]}), None),
        (to("api", filters=[_setting("X-Tenant")]), None),
        (to("api", filters=[{"type": "ExtensionRef", "extensionRef": {"kind": "Middleware"}}]), None),
    ],
)
def test_a_route_is_what_its_gateway_forwards_or_is_not_tried(rule, forwarded):
    (route,) = ingress_routes(_inventory(http_route(_HOST, rule)))
    assert (None if route.obstacle else route.host + route.path) == forwarded


@pytest.mark.parametrize(("section", "hosts", "secured"), [("plain", ["a.test"], []), ("safe", ["b.test"], ["b.test"])])
def test_a_route_without_hostnames_has_those_of_its_listeners(section, hosts, secured):
    listeners = [
        {"name": "plain", "protocol": "HTTP", "hostname": "a.test"},
        {"name": "safe", "protocol": "HTTPS", "hostname": "b.test"},
    ]
    gateway = made("Gateway", "public", GATEWAY_API, spec={"listeners": listeners})
    inventory = _inventory(gateway, http_route("", to("web"), parent={"name": "public", "sectionName": section}))
    assert ([route.host for route in ingress_routes(inventory)], https_hosts(inventory)) == (hosts, secured)


@pytest.mark.parametrize(("method", "paths"), [("GET", ["/", "/api"]), ("POST", ["/"])])
def test_the_drills_request_a_path_only_if_a_get_would_reach_it(method, paths):
    inventory = _inventory(http_route(_HOST, to("api", _API | {"method": method})))
    routes = routes_of(inventory, inventory.workloads, LiveOptions())
    assert [route.path for route in routes if route.service.id.name == "api"] == paths


def test_a_route_of_a_mesh_is_not_public():
    assert ingress_routes(_inventory(http_route("", to("web"), parent={"kind": "Service", "name": "web"}))) == []


@pytest.mark.parametrize(
    "routes",
    [
        [http_route(_HOST, to("web"), to("api", _API, filters=[_rewrite(path={"replacePrefixMatch": "/"})]))],
        [
            ingress(_HOST, {"/": "web"}),
            ingress(_HOST, {"/api(/|$)(.*)": "api"}, {f"{NGINX}rewrite-target": "/$2"}, name="api"),
        ],
    ],
)
def test_a_url_may_have_a_public_host(routes):
    inventory = _inventory(*routes)
    targets = [target_of(url, inventory) for url in (f"http://{_HOST}/api/users?page=2", f"https://{_HOST}/apiary")]
    assert [(each.service.id.name, each.host, each.path) for each in targets] == [
        ("api", _HOST, "/users?page=2"),
        ("web", _HOST, "/apiary"),
    ]
    with pytest.raises(BadInput, match="names no Service"):
        target_of("http://shop.exmaple.org/", inventory)


def test_a_url_that_no_rule_of_its_host_takes_is_refused_with_their_paths():
    with pytest.raises(BadInput, match="leads /other to pods") as refused:
        target_of(f"http://{_HOST}/other", _inventory(http_route(_HOST, to("api", _API))))
    assert refused.value.evidence == "its paths: /api"


def test_a_journey_enters_where_its_method_and_its_headers_lead():
    conditions = {"method": "POST"}, {"headers": [{"name": "version", "value": "2"}]}
    entrances = Entrances(_inventory(http_route(_HOST, to("web"), to("api", *conditions))))
    requests = [("GET", {}), ("POST", {}), ("GET", {"Version": "2"})]
    assert [entrances.of(f"http://{_HOST}/", *each).service.id.name for each in requests] == ["web", "api", "api"]
