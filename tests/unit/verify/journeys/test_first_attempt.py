"""A journey is sent as a visitor's requests arrive, and a redirect that turns it away acknowledges nothing."""

from __future__ import annotations

from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.load.journeys.answers import Acknowledgement, JourneyResponse
from sim.load.journeys.browser import Approach, Browser
from sim.load.journeys.session import JourneySession
from sim.support.http_messages import HttpResponse
from sim.support.settings.journey_parsing import parse_journeys
from sim.verify.observers.journeys.entrances import Entrances
from sim.verify.observers.journeys.path import path_of
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made, service
from tests.unit.verify.journeys.shop import WRITE, Shop


def _ingress(name, path, **settings):
    entry = {"path": path, "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
    spec = {"tls": [{"hosts": ["*.example.org"]}], "rules": [{"host": "shop.example.org", "http": {"paths": [entry]}}]}
    ingress = made("Ingress", name, "networking.k8s.io/v1", spec=spec)
    ingress["metadata"]["annotations"] = settings
    return ingress


_INVENTORY = inventory_of(
    *(each for name in ("web", "api", "inner") for each in (deployment(name), service(name, 80))),
    _ingress("web", "/"),
    _ingress("api", "/api(/|$)(.*)", **{"nginx.ingress.kubernetes.io/rewrite-target": "/$2"}),
)


@pytest.mark.parametrize(
    ("url", "arrives"),
    [
        ("http://web.shop/orders", ("web", "shop.example.org", "/orders", True)),
        ("http://inner.shop/orders", ("inner", "inner.shop", "/orders", False)),
        ("https://shop.example.org/apis", ("web", "shop.example.org", "/apis", True)),
        ("https://shop.example.org/api/orders?a=b", ("api", "shop.example.org", "/orders", True)),
    ],
)
def test_a_url_leads_to_a_service(url, arrives):
    entrance = Entrances(_INVENTORY).of(url)
    assert (entrance.service.id.name, entrance.host, entrance.path, entrance.is_https) == arrives


def test_any_other_host_leads_nowhere():
    with pytest.raises(BadInput) as raised:
        Entrances(_INVENTORY).of("https://shop.exmaple.org/")
    assert raised.value.evidence == "did you mean shop.example.org?"


class _Application(Shop):
    def __init__(self, status=200, location="", exit_code=0):
        super().__init__()
        self.response = HttpResponse(status=status, headers=[("Location", location), ("Set-Cookie", "XSRF-TOKEN=a%3D")])
        self.exit_code, self.commands, self.headers = exit_code, [], {}

    def send(self, _request, encoded, _timeout_s):
        self.headers = encoded.headers
        return self.response

    def execute(self, _command, words):
        self.commands.append(words)
        return self.exit_code, f"error with {words[-1]}" if self.exit_code else "token-1\n"


def _session(application, approach=Approach.AS_VISITOR, **settings):
    (journey,) = parse_journeys([{"name": "order", "write": WRITE, **settings}], Path("sim.toml"))
    return JourneySession(Browser(application, journey, set(), approach))


def test_a_write_has_the_headers_of_the_ingress_and_the_browser():
    session = _session(
        application := _Application(), setup={"url": "http://web.shop/"}, headers={"A": "{cookie.XSRF-TOKEN}"}
    )
    assert (session.set_up(), session.write("a1").outcome) == ([], "OK")
    wanted = {"Host": "shop.example.org", "X-Forwarded-Proto": "https", "Origin": "https://shop.example.org"}
    assert application.headers.items() >= (wanted | {"X-Xsrf-Token": "a=", "A": "a="}).items()


@pytest.mark.parametrize(
    ("status", "location", "settings", "is_acknowledged"),
    [
        (302, "/orders/7", {}, True),
        (302, "https://shop.example.org/orders", {}, True),
        (302, "https://shop.example.org/orders", {"approach": Approach.AS_WRITTEN}, False),
        (301, "https://shop.example.org/orders", {}, False),
        (308, "/v2/orders", {}, False),
        (302, "/accounts/login/?next=/orders", {}, False),
        (302, "/accounts/login/", {"write": WRITE | {"json": {"user": "{id}", "password": "a"}}}, True),
    ],
)
def test_which_redirect_acknowledges_a_write(status, location, settings, is_acknowledged):
    assert (_session(_Application(status, location), **settings).write("a1").outcome == "OK") == is_acknowledged


def test_a_session_id_in_a_redirect_is_no_difference():
    first, second, other = (
        JourneyResponse(_Application(302, path).response) for path in ("/a/1;jsessionid=F0", "/a/2", "/a/new")
    )
    acknowledgement = Acknowledgement.shared_by([first, second])
    assert (acknowledgement.matches(first), acknowledgement.matches(other)) == (True, False)


_COMMAND = {"workload": "inner", "command": ["add-user", "very-private"]}


def test_a_command_runs_once_and_its_output_is_an_answer():
    session = _session(application := _Application(), setup=[_COMMAND], headers={"Authorization": "{answer}"})
    assert session.set_up() == session.set_up() == []
    session.write("a1")
    assert (application.commands, application.headers["Authorization"]) == ([_COMMAND["command"]], "token-1")
    assert session.transcript().splitlines() == ["add-user in inner exited with 0", "POST /orders answered 200"]


def test_a_failed_command_is_told_without_its_arguments():
    (failure,) = _session(_Application(exit_code=2), setup=[_COMMAND]).set_up()
    assert failure == "setup command 1: add-user in inner exited with 2: error with [redacted]"


def test_a_commands_pod_is_on_the_path_that_needs_consent():
    path = path_of(_session(_Application(), setup=[_COMMAND]).browser.journey, _INVENTORY)
    assert {workload.name for workload in path.workloads} == {"web", "inner"}
