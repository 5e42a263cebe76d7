"""The address of a public host, from the manifests' routes to a real HTTP server on loopback."""

from __future__ import annotations

import asyncio
import gzip
import http.client
import threading
from collections import Counter
from contextlib import closing

import pytest
import requests
import websocket
from aiohttp import web

from sim.cluster.ports.endpoints import Endpoint
from sim.cluster.ports.route_proxy import RouteProxy, Routing
from sim.cluster.ports.route_table import RouteTable
from sim.develop.routes import ignored_in, route_tables
from sim.topology.plan.model import LOOPBACK
from tests.unit.samples.reserved_ports import reserved_port
from tests.unit.samples.routes import NGINX, http_route, ingress, to
from tests.unit.samples.verifications.verify_live_sample import inventory_of

_HOST = "shop.example.org"
_DEADLINE_S = 30
_STRIP = {"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/"}}}


class _Application:
    """Says what it got. It listens on a port for each Service."""

    def __init__(self):
        self.ports = {}
        self.may_go_on = asyncio.Event()
        self.paths = []

    async def start(self):
        self.runner = web.ServerRunner(web.Server(self.answer, auto_decompress=False), shutdown_timeout=0.1)
        await self.runner.setup()
        for name in ("pages", "api", "next"):
            await web.TCPSite(self.runner, LOOPBACK, 0).start()
            (self.ports[name],) = {port for _, port in self.runner.addresses} - set(self.ports.values())

    async def answer(self, request):
        self.paths.append(request.path)
        if special := getattr(self, f"on_{request.path.strip('/')}", None):
            return await special(request)
        port = request.transport.get_extra_info("sockname")[1]
        service = next(name for name, own in self.ports.items() if own == port)
        body = await request.content.read()
        got = {"service": service, "target": request.raw_path, "headers": dict(request.headers), "size": len(body)}
        return web.json_response(got)

    async def on_login(self, request):
        response = web.Response(status=303, headers={"Location": request.query["next"]})
        response.headers.add("Set-Cookie", f"session=1; Domain={_HOST}; Secure; Path=/")
        response.headers.add("Set-Cookie", "__Host-token=2; Secure; Path=/")
        return response

    async def on_packed(self, _request):
        return web.Response(body=gzip.compress(b"page"), headers={"Content-Encoding": "gzip"})

    async def on_events(self, request):
        response = web.StreamResponse()
        await response.prepare(request)
        await response.write(b"first\n")
        await self.may_go_on.wait()
        if "crash" in request.query:
            request.transport.abort()
        else:
            await response.write(b"second\n")
        return response

    async def on_socket(self, request):
        socket = web.WebSocketResponse(protocols=["chat"])
        await socket.prepare(request)
        await socket.send_str(request.headers["Origin"])
        await socket.send_bytes((await socket.receive_bytes())[::-1])
        await socket.close(code=4001, message=b"done")
        return socket


class _Stack:
    def __init__(self, loop):
        self.loop, self.application, self.proxies = loop, _Application(), []
        self.run(self.application.start())

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(_DEADLINE_S)

    def serve(self, *objects):
        """Returns the URL of each host."""
        tables, ports = {}, self.application.ports
        for written in route_tables(inventory_of(*objects)):
            table = RouteTable.from_text(written.to_text())
            backends = [backend for rule in table.rules for backend in rule.backends if backend.service in ports]
            endpoints = {backend: [Endpoint(LOOPBACK, ports[backend.service])] for backend in backends}
            self.proxies.append(proxy := RouteProxy(self.loop, Routing(table, endpoints, tables)))
            proxy.listen()
            tables[proxy.port] = table
        return {table.host: f"http://{LOOPBACK}:{port}" for port, table in tables.items()}

    def site(self):
        return self.serve(ingress(_HOST, {"/": "pages"}, tls=[{"hosts": [_HOST]}]))[_HOST]


@pytest.fixture
def stack():
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    made = _Stack(loop)
    yield made
    for proxy in made.proxies:
        proxy.close()
    made.run(made.application.runner.cleanup())
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()


def _send(url, method="GET", **options):
    return requests.request(method, url, timeout=_DEADLINE_S, allow_redirects=False, **options)


def _got(url, method="GET", **options):
    got = _send(url, method, **options).json()
    return f"{got['service']} {got['target']}"


def test_the_longest_prefix_of_whole_segments_gets_the_request_as_it_was_written(stack):
    url = stack.serve(ingress(_HOST, {"/": "pages", "/api": "api"}))[_HOST]
    assert _got(f"{url}/") == "pages /"
    assert _got(f"{url}/apiary") == "pages /apiary"
    assert _got(f"{url}/api/a%2Fb//c?q=a%26b&q=+") == "api /api/a%2Fb//c?q=a%26b&q=+"


def test_an_ingress_rewrites_redirects_and_falls_back_as_its_controller_does(stack):
    rewriting = ingress(_HOST, {"/api(/|$)(.*)": "api"}, {f"{NGINX}rewrite-target": "/v1/$2"}, name="api")
    default = {"service": {"name": "next", "port": {"number": 80}}}
    pages = ingress(_HOST, {"/": "pages"}, {f"{NGINX}app-root": "/app"}, path_type="Exact", defaultBackend=default)
    url = stack.serve(rewriting, pages)[_HOST]
    assert _got(f"{url}/api/users?a=1") == "api /v1/users?a=1"
    assert _send(url).headers["Location"] == f"{url}/app"
    assert _got(f"{url}/other") == "next /other"


def test_an_http_route_chooses_by_method_header_and_query_and_applies_its_filters(stack):
    marks = {"type": "RequestHeaderModifier", "requestHeaderModifier": {"set": [{"name": "X-Tenant", "value": "a"}]}}
    moves = {"type": "RequestRedirect", "requestRedirect": {"statusCode": 301, "path": {"replaceFullPath": "/new"}}}
    route = http_route(
        _HOST,
        to("pages"),
        to("api", {"path": {"value": "/api"}}, filters=[_STRIP, marks]),
        to("next", {"method": "POST"}, {"headers": [{"name": "version", "value": "2"}]}),
        to("next", {"queryParams": [{"name": "v", "value": "[2-9]", "type": "RegularExpression"}]}),
        {"matches": [{"path": {"type": "Exact", "value": "/old"}}], "filters": [moves]},
    )
    to_tls = {"filters": [{"type": "RequestRedirect", "requestRedirect": {"scheme": "https"}}]}
    url = stack.serve(http_route(_HOST, to_tls, name="to-tls"), route)[_HOST]
    assert [_got(url), _got(f"{url}/?v=1"), _got(url, headers={"Version": "20"})] == [
        "pages /",
        "pages /?v=1",
        "pages /",
    ]
    assert [_got(url, "POST"), _got(f"{url}/?v=2"), _got(url, headers={"Version": "2"})] == [
        "next /",
        "next /?v=2",
        "next /",
    ]
    assert [_got(f"{url}/api"), _got(f"{url}/api/users", "POST")] == ["api /", "api /users"]
    assert {"X-Tenant": "a", "X-Forwarded-Proto": "https"}.items() <= _send(f"{url}/api").json()["headers"].items()
    moved = _send(f"{url}/old?a=1")
    assert (moved.status_code, moved.headers["Location"]) == (301, f"{url}/new?a=1")


def test_backends_share_the_requests_unless_their_weight_is_zero(stack):
    weights = {"pages": 1, "api": 1, "next": 0}
    rule = {"backendRefs": [{"name": name, "port": 80, "weight": weight} for name, weight in weights.items()]}
    url = stack.serve(http_route(_HOST, rule))[_HOST]
    assert Counter(_got(url) for _ in range(40)).keys() == {"pages /", "api /"}


def test_the_application_sees_its_public_host_and_the_browser_only_loopback(stack):
    urls = stack.serve(ingress(_HOST, {"/": "pages"}, tls=[{}]), ingress("id.example.org", {"/": "api"}, name="id"))
    url, other = urls[_HOST], urls["id.example.org"]
    headers = _send(url, "POST", headers={"Origin": url, "Referer": f"{other}/form"}).json()["headers"]
    assert (headers["Host"], headers["X-Forwarded-Proto"]) == (_HOST, "https")
    assert (headers["Origin"], headers["Referer"]) == (f"https://{_HOST}", "http://id.example.org/form")
    places = {f"https://{_HOST}/a?b=1": f"{url}/a?b=1", "https://id.example.org/": f"{other}/", "/a": "/a"}
    for place, local in {**places, "https://elsewhere.invalid/": "https://elsewhere.invalid/"}.items():
        answer = _send(f"{url}/login", params={"next": place})
        assert answer.headers["Location"] == local
    assert answer.raw.headers.getlist("Set-Cookie") == ["session=1; Path=/", "__Host-token=2; Secure; Path=/"]


def test_bodies_pass_unchanged_in_both_directions(stack):
    url, upload = stack.site(), b"x" * 3_000_000
    whole = _send(url, "PUT", data=upload).json()
    assert (whole["size"], whole["headers"]["Content-Length"]) == (len(upload), str(len(upload)))
    assert _send(url, "PUT", data=iter([b"ab", b"c"])).json()["size"] == 3
    packed = gzip.compress(upload)
    assert _send(url, "PUT", data=packed, headers={"Content-Encoding": "gzip"}).json()["size"] == len(packed)
    assert _send(f"{url}/packed").text == "page"
    assert _send(url, "HEAD").content == b""


@pytest.mark.parametrize("crashes", [False, True])
def test_a_stream_arrives_while_it_lasts_and_a_cut_one_is_not_taken_for_whole(stack, crashes):
    with closing(http.client.HTTPConnection(stack.site().removeprefix("http://"), timeout=_DEADLINE_S)) as connection:
        connection.request("GET", "/events?crash" if crashes else "/events")
        answer = connection.getresponse()
        assert answer.read(6) == b"first\n"
        stack.loop.call_soon_threadsafe(stack.application.may_go_on.set)
        if crashes:
            with pytest.raises((http.client.IncompleteRead, ConnectionError)):
                answer.read()
        else:
            assert answer.read() == b"second\n"


def test_a_websocket_passes_with_its_protocol_its_messages_and_its_close_code(stack):
    url = stack.site()
    socket = websocket.create_connection(f"ws{url[4:]}/socket", _DEADLINE_S, subprotocols=["other", "chat"])
    try:
        assert (socket.subprotocol, socket.recv()) == ("chat", f"https://{_HOST}")
        socket.send_binary(b"abc")
        assert socket.recv() == b"cba"
        assert socket.recv_data() == (websocket.ABNF.OPCODE_CLOSE, (4001).to_bytes(2) + b"done")
    finally:
        socket.shutdown()


def test_a_handshake_that_is_redirected_is_not_followed(stack):
    there = f"http://{LOOPBACK}:{stack.application.ports['api']}/there"
    answer = _send(f"{stack.site()}/login", params={"next": there}, headers={"Upgrade": "websocket"})
    assert (answer.status_code, answer.headers["Location"], stack.application.paths) == (303, there, ["/login"])


def test_what_reaches_no_application_says_why(stack):
    with reserved_port() as closed:
        stack.application.ports["deaf"] = closed
        url = stack.serve(ingress(_HOST, {"/pages": "pages", "/gone": "gone", "/deaf": "deaf"}))[_HOST]
        statuses = {path: _send(f"{url}/{path}").status_code for path in ("pages", "gone", "deaf", "other")}
    assert statuses == {"pages": 200, "gone": 503, "deaf": 502, "other": 404}
    assert "Service shop/gone has no Ready pod" in _send(f"{url}/gone").text
    by_host = {
        host: _send(f"{url}/pages", headers={"Host": host}).status_code for host in (_HOST, "localhost", "a.test")
    }
    assert by_host == {_HOST: 200, "localhost": 200, "a.test": 421}


def test_a_host_also_has_the_rules_of_a_wildcard_and_those_for_any_host(stack):
    urls = stack.serve(
        ingress(_HOST, {"/api": "api"}),
        ingress("*.example.org", {"/next": "next"}, name="wild"),
        ingress("", {"/": "pages"}, name="any"),
    )
    served = {host: [_got(f"{url}/{path}").split()[0] for path in ("api", "next")] for host, url in urls.items()}
    assert served == {_HOST: ["api", "next"], "*.example.org": ["pages", "next"], "": ["pages", "pages"]}
    answer = _send(f"{urls['*.example.org']}/next", headers={"Host": "acme.example.org"})
    assert answer.json()["headers"]["Host"] == "acme.example.org"


def test_what_the_address_does_not_follow_is_named():
    followed = {
        f"{NGINX}rewrite-target": "/",
        "cert-manager.io/cluster-issuer": "a",
        "kubernetes.io/ingress.class": "a",
    }
    mirror = {"type": "RequestMirror"}
    plain = ingress(_HOST, {"/": "pages"}, followed), http_route(_HOST, to("api", filters=[_STRIP]))
    guarded = ingress(_HOST, {"/": "pages"}, {f"{NGINX}auth-url": "a"}), http_route(_HOST, to("api", filters=[mirror]))
    assert [ignored_in(*route_tables(inventory_of(*objects))) for objects in (plain, guarded)] == [
        [],
        [f"{NGINX}auth-url", "the filter RequestMirror"],
    ]
