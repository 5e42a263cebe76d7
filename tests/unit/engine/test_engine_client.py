"""What reaches the engine of the settings for pulling and logging in: for a container, a build and a pull."""

from __future__ import annotations

import base64
import io
import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import unquote

import pytest

from sim.engine.client import EngineClient
from sim.engine.images.registry import Registries

pytestmark = pytest.mark.filterwarnings("ignore:docker-credential-")
_LOGIN = {"auth": base64.b64encode(b"puller:word").decode()}


class _Recorder(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.calls.append((unquote(self.path), self.headers, body))
        self.do_GET()

    def do_GET(self):
        self.send_response(404 if "absent" in self.path else 200)
        self.end_headers()
        self.wfile.write(b'{"Id": "sha256:1"}')

    def log_message(self, *_arguments):
        """Quiet."""


@pytest.fixture
def engine(tmp_path, monkeypatch):
    """A client, and the POST requests that it has made."""
    with HTTPServer(("127.0.0.1", 0), _Recorder) as server:
        url, server.calls = f"http://127.0.0.1:{server.server_port}", []
        settings = {
            "credsStore": "not-installed",
            "auths": {"broken.test": {"auth": ""}, "stored.test": _LOGIN},
            "proxies": {"default": {"httpProxy": url}},
        }
        (tmp_path / "config.json").write_text(json.dumps(settings))
        for name, value in {"DOCKER_CONFIG": str(tmp_path), "http_proxy": url, "no_proxy": "", "NO_PROXY": ""}.items():
            monkeypatch.setenv(name, value)
        for name in ("SIM_OFFLINE", "DOCKER_AUTH_CONFIG", "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX"):
            monkeypatch.delenv(name, raising=False)
        threading.Thread(target=server.serve_forever, args=(0.005,)).start()
        try:
            yield EngineClient(url, None, "1.41", 30), server.calls
        finally:
            server.shutdown()


def _decoded(header):
    return json.loads(base64.urlsafe_b64decode(header))


def test_a_container_gets_no_proxy_and_the_engine_is_called_without_one(engine):
    client, calls = engine
    client.containers.create("local", environment={"A": "1"})
    path, _, body = calls[0]
    assert (path, json.loads(body)["Env"]) == ("/v1.41/containers/create", ["A=1"])


def test_a_build_gets_the_proxy_and_the_readable_logins_although_the_helper_is_missing(engine):
    client, calls = engine
    client.api.build(fileobj=io.BytesIO(b"FROM local"))
    path, headers, _ = calls[0]
    assert "http_proxy" in path
    assert list(_decoded(headers["X-Registry-Config"])) == ["stored.test"]


def test_a_pull_uses_the_hub_prefix_and_its_login_and_keeps_the_images_name(engine, monkeypatch):
    client, calls = engine
    monkeypatch.setenv("TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX", "mirror.test/")
    monkeypatch.setenv("DOCKER_AUTH_CONFIG", json.dumps({"auths": {"mirror.test": _LOGIN}}))
    assert Registries(client, lambda _: None).pull("redis:7") == "sha256:1"
    (pull, headers, _), (tag, _, _) = calls
    assert pull.endswith("fromImage=mirror.test/redis&tag=7")
    assert _decoded(headers["X-Registry-Auth"])["username"] == "puller"
    assert "tag=7&repo=redis" in tag


@pytest.mark.parametrize(("reference", "pulls"), [("redis:7", 2), ("other.test/redis:7", 1)])
def test_without_the_image_on_the_mirror_its_own_registry_is_asked(engine, monkeypatch, reference, pulls):
    client, calls = engine
    monkeypatch.setenv("TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX", "mirror.test/absent/")
    monkeypatch.setenv("DOCKER_AUTH_CONFIG", "not JSON")
    said = []
    assert Registries(client, said.append).pull(reference) == "sha256:1"
    assert len(calls) == pulls
    assert calls[-1][0].endswith(f"fromImage={reference.removesuffix(':7')}&tag=7")
    assert any("HUB_IMAGE_NAME_PREFIX" in line for line in said) == (pulls == 2)
