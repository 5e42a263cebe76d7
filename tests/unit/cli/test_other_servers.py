"""``sim load`` and ``sim seed`` at a URL that is not the shop: the error names request, answer and expectation."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from click.testing import CliRunner

from sim.cli.app import cli
from sim.errors import BadInput, Refused, SimError

_JSON = {"Content-Type": "application/json"}
_COMMANDS = (("load", "--rate", "5", "--duration", "1"), ("seed", "--password", "x"))
_every_command = pytest.mark.parametrize("command", _COMMANDS, ids=["load", "seed"])


@contextmanager
def _server(status: int, headers: Mapping[str, str], body: bytes) -> Iterator[str]:
    """An HTTP server on loopback that gives the same answer to every request."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            self.rfile.read(int(self.headers.get("Content-Length", "0")))
            self.send_response(status)
            for name, value in {**headers, "Content-Length": str(len(body))}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET  # noqa: N815 - http.server's name

        def log_message(self, *_: object) -> None:
            """Writes no log."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    try:
        yield f"127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        server.server_close()


def _error(command: tuple[str, ...], url: str) -> SimError:
    error = CliRunner().invoke(cli, [*command, "--url", url]).exception
    assert isinstance(error, SimError), repr(error)
    return error


@_every_command
@pytest.mark.parametrize(
    ("answer", "evidence"),
    [
        ((200, {"Content-Type": "text/html"}, b"<html>hello</html>"), "gave 200 text/html that is not JSON"),
        ((200, {}, b""), "gave 200 without a content type that is not JSON"),
        ((200, _JSON, b"[]"), "Expected `object`, got `array`"),
        ((200, _JSON, b'{"data":[]}'), "missing required field `items`"),
        ((200, _JSON, b'{"items":null}'), "got `null` - at `$.items`"),
        ((200, _JSON, b'{"items":[{"sku":"A","name":null}]}'), "got `null` - at `$.items[0].name`"),
        ((200, _JSON, b'{"items":[{"sku":"A","name":"a","available":"many"}]}'), "at `$.items[0].available`"),
        ((302, {"Location": "/login"}, b""), "gave 302, a redirect to /login"),
        ((404, _JSON, b"{}"), "gave 404 application/json"),
        ((401, _JSON, b"{}"), "gave 401 application/json"),
        ((503, {"Content-Type": "text/html"}, b"later"), "gave 503 text/html"),
    ],
)
def test_server_that_is_not_the_gateway_is_refused_at_the_first_request(
    command: tuple[str, ...], answer: tuple[int, Mapping[str, str], bytes], evidence: str
) -> None:
    with _server(*answer) as address:
        error = _error(command, f"http://{address}")
    assert isinstance(error, BadInput)
    assert str(error).startswith(f"http://{address} answers, but not as this shop's gateway: GET /api/products")
    assert evidence in str(error)
    assert 'expected {"items": [{"sku": …, "name": …}, …]}' in str(error)


@_every_command
def test_server_that_lists_products_but_is_not_the_gateway_is_refused_later(command: tuple[str, ...]) -> None:
    """It gives the same product list to every request."""
    with _server(200, _JSON, b'{"items":[{"sku":"A","name":"a"}]}') as address:
        error = _error(command, f"http://{address}")
    assert isinstance(error, Refused)
    request = {"load": "GET /api/products/categories", "seed": "POST /api/auth/login"}[command[0]]
    assert f"not as this shop's gateway: {request} gave other JSON" in str(error)


@_every_command
def test_https_url_of_a_port_without_tls_is_refused_with_the_http_url(command: tuple[str, ...]) -> None:
    with _server(200, _JSON, b"{}") as address:
        error = _error(command, f"https://{address}")
    assert isinstance(error, BadInput)
    assert f"--url http://{address}" in error.next_step
