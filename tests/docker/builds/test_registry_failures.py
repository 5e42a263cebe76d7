"""A registry that refuses, limits or breaks off, as this machine's engine and Debian 13's report it."""

from __future__ import annotations

import base64
import gzip
import hashlib
import io
import json
import secrets
import tarfile
import threading
from collections.abc import Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from sim.engine.images.custom import resolve_custom
from sim.engine.images.lock import LOCK_FILE
from sim.engine.images.registry import Registries
from sim.engine.images.resolution import ImageUnavailableError
from sim.errors import EXIT_UNKNOWN, RigError
from tests.docker.builds.look_alikes import manifest_of
from tests.docker.hosts.throwaway_engine import DEBIAN_13, ThrowawayEngine, needs_a_second_engine, throwaway_engine

pytestmark = needs_a_second_engine
_PASSWORD, _WRONG = secrets.token_hex(8), secrets.token_hex(8)


def _basic(password: str) -> str:
    return base64.b64encode(f"puller:{password}".encode()).decode()


def _digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


class Registry(ThreadingHTTPServer):
    """Serves one new image, and fails as ``fault`` says. It repeats a wrong login in its answer."""

    fault = ""

    def __init__(self, engine: ThrowawayEngine) -> None:
        super().__init__(("127.0.0.1", 0), _Handler, bind_and_activate=False)
        self.socket.close()
        self.socket = engine.socket()
        self.socket.bind(("127.0.0.1", 0))
        self.server_activate()
        self.host = f"127.0.0.1:{self.socket.getsockname()[1]}"
        self.image = f"{self.host}/shop/cart:1"
        self.over = threading.Event()
        plain = io.BytesIO()
        with tarfile.open(fileobj=plain, mode="w") as tar:
            member = tarfile.TarInfo("noise")
            member.size = 2**20
            tar.addfile(member, io.BytesIO(secrets.token_bytes(member.size)))
        self.layer = gzip.compress(plain.getvalue(), 1)
        self.config, self.manifest = manifest_of({}, _digest(plain.getvalue()), _digest(self.layer), len(self.layer))


class _Handler(BaseHTTPRequestHandler):
    server: Registry
    default_request_version = "HTTP/1.0"  # an engine tries TLS first, and tells plain HTTP by the status line

    def do_GET(self) -> None:
        registry, given = self.server, self.headers.get("Authorization", "")
        if registry.fault == "private" and given != f"Basic {_basic(_PASSWORD)}":
            repeated = f"{given} is {base64.b64decode(given.removeprefix('Basic ')).decode()}"
            self._refuse(401, "UNAUTHORIZED", f"authentication required: {repeated}")
        elif self.path == "/v2/":
            self._send(200, b"{}")
        elif registry.fault == "limited":
            self._refuse(429, "TOOMANYREQUESTS", "You have reached your pull rate limit.")
        elif "/manifests/" in self.path:
            self._send(200, registry.manifest, json.loads(registry.manifest)["mediaType"])
        elif self.path.endswith(_digest(registry.config)):
            self._send(200, registry.config)
        else:
            self._send(200, registry.layer, whole=not registry.fault or registry.fault == "private")
            if registry.fault == "stalled":
                registry.over.wait()

    do_HEAD = do_GET  # noqa: N815 - http.server's name

    def _refuse(self, status: int, code: str, message: str) -> None:
        self._send(status, json.dumps({"errors": [{"code": code, "message": message}]}).encode())

    def _send(self, status: int, body: bytes, kind: str = "application/json", *, whole: bool = True) -> None:
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Docker-Content-Digest", _digest(body))
        self.send_header("WWW-Authenticate", 'Basic realm="shop"')
        self.end_headers()
        with suppress(OSError):
            self.wfile.write(b"" if self.command == "HEAD" else body if whole else body[: len(body) // 2])

    def log_message(self, *_arguments: object) -> None:
        """Quiet."""


@pytest.fixture(scope="module", params=["", DEBIAN_13], ids=["this engine", "containerd store"])
def engine(request: pytest.FixtureRequest) -> Iterator[ThrowawayEngine]:
    """By default an engine tries a download five times, over 50 s."""
    with throwaway_engine(debian=request.param, settings={"max-download-attempts": 1}) as started:
        yield started


@pytest.fixture
def registry(engine: ThrowawayEngine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Registry]:
    monkeypatch.delenv("SIM_OFFLINE", raising=False)
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    (tmp_path / "config.json").write_text("{}")
    with Registry(engine) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield server
        server.over.set()
        server.shutdown()


def _log_in(folder: Path, registry: Registry, password: str) -> None:
    (folder / "config.json").write_text(json.dumps({"auths": {registry.host: {"auth": _basic(password)}}}))


def _refusal(engine: ThrowawayEngine, registry: Registry) -> RigError:
    """The error of a pull that leaves no image behind."""
    before = set(engine.client.api.images(all=True, quiet=True))
    with pytest.raises(RigError) as caught:
        resolve_custom(engine.client, "cart", registry.image, offline=False)
    assert set(engine.client.api.images(all=True, quiet=True)) == before
    return caught.value


def _is_pulled(engine: ThrowawayEngine, registry: Registry) -> bool:
    return resolve_custom(engine.client, "cart", registry.image, offline=False).reference == registry.image


def test_401_asks_for_a_login_and_the_right_one_is_used(
    engine: ThrowawayEngine, registry: Registry, tmp_path: Path
) -> None:
    registry.fault = "private"
    error = _refusal(engine, registry)
    assert "asks for a login (401)" in error.what
    assert error.next_step.startswith(f"docker login {registry.host}")
    _log_in(tmp_path, registry, _PASSWORD)
    assert _is_pulled(engine, registry)


def test_rejected_credentials_are_the_cause_and_are_not_shown(
    engine: ThrowawayEngine, registry: Registry, tmp_path: Path
) -> None:
    registry.fault = "private"
    _log_in(tmp_path, registry, _WRONG)
    text = LOCK_FILE.read_text()
    entry = f"cart: {{image: '{registry.image}', software: cart, version: [cart]}}"
    (tmp_path / "lock.yaml").write_text(f"{text[: text.index('components:')]}components: {{{entry}}}\n")
    done = engine.sim("images", "ensure", "--lock", str(tmp_path / "lock.yaml"))
    shown = done.stdout + done.stderr
    assert done.returncode == EXIT_UNKNOWN, shown
    assert "rejected the stored credentials (401)" in shown
    assert f"Try: docker login {registry.host} again" in shown
    assert not [secret for secret in (_WRONG, _basic(_WRONG).rstrip("="), "Traceback") if secret in shown]


@pytest.mark.filterwarnings("ignore:docker-credential-")
def test_missing_credential_helper_does_not_keep_a_public_image_away(
    engine: ThrowawayEngine, registry: Registry, tmp_path: Path
) -> None:
    (tmp_path / "config.json").write_text(json.dumps({"credsStore": "not-installed"}))
    said: list[str] = []
    assert Registries(engine.client, said.append).pull(registry.image).startswith("sha256:")
    assert "credsStore" in said[0]


def test_429_says_how_to_get_a_higher_limit(engine: ThrowawayEngine, registry: Registry) -> None:
    registry.fault = "limited"
    error = _refusal(engine, registry)
    assert "rate limit reached (429)" in error.what
    assert error.next_step.startswith(f"docker login {registry.host} for a higher limit")


@pytest.mark.parametrize("fault", ["cut", "stalled"])
def test_a_pull_that_breaks_off_leaves_nothing_and_works_the_next_time(
    engine: ThrowawayEngine, registry: Registry, monkeypatch: pytest.MonkeyPatch, fault: str
) -> None:
    registry.fault = fault
    with monkeypatch.context() as patch:
        if fault == "stalled":
            patch.setattr("sim.engine.images.registry.STALL_TIMEOUT_S", 3.0)
        error = _refusal(engine, registry)
    assert "the pull was interrupted" in error.what
    assert error.next_step.startswith("check the connection")
    registry.fault = ""
    assert _is_pulled(engine, registry)


def test_an_interrupted_pull_ends_at_once(engine: ThrowawayEngine, registry: Registry) -> None:
    registry.fault = "stalled"
    registries = Registries(engine.client, print)
    registries.stop.set()
    with pytest.raises(ImageUnavailableError, match="interrupted"):
        registries.pull(registry.image)
