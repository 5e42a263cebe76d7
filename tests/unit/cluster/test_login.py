"""sim is for the API server who kubectl would be, and is as patient."""

from __future__ import annotations

import json
import ssl
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import certifi
import pytest

from sim.cluster import streams
from sim.cluster.api import Context, KubernetesApi
from sim.cluster.capabilities import Activity
from sim.cluster.shared.consent import ask_consent
from sim.errors import BadInput, Refused
from tests.unit.samples.api_server_stub import ApiServer, api_server

_POD = {"metadata": {"namespace": "shop", "name": "web"}}
_VERSION = "client.authentication.k8s.io/v1"
_AT_ONCE = {"Retry-After": "0"}


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ApiServer]:
    with api_server(tmp_path, monkeypatch) as stub:
        yield stub


def _plug_in(folder: Path, **status: str) -> dict[str, Any]:
    """Its token is the number of its runs."""
    answer = json.dumps({"apiVersion": _VERSION, "kind": "ExecCredential", "status": {"token": "%s", **status}})
    script = f"echo >> {folder}/runs; printf '{answer}' $(wc -l < {folder}/runs)"
    return {"exec": {"apiVersion": _VERSION, "command": "sh", "args": ["-c", script]}}


def _tokens(server: ApiServer) -> list[str]:
    return [each.headers["authorization"].removeprefix("Bearer ") for each in server.requests]


@pytest.mark.parametrize("viewer", [True, False])
def test_requests_and_streams_impersonate_whom_the_kubeconfig_names(server: ApiServer, viewer: bool) -> None:
    server.api(token="admin", **({"as": "viewer", "as-groups": ["qa", "dev"]} if viewer else {}))
    api = KubernetesApi(Context("staging", server.kubeconfig))
    api.request("GET", "/version")
    server.answer = lambda _: (403, {"message": "no"})
    with pytest.raises(Refused):
        streams.attach(api, _POD, "main")
    seen = [(each.headers["Impersonate-User"], each.headers.get_all("Impersonate-Group")) for each in server.requests]
    assert seen == [("viewer", ["qa", "dev"]) if viewer else (None, None)] * 2
    assert _tokens(server) == ["admin"] * 2


def test_a_plug_in_runs_again_after_a_401_and_only_then(server: ApiServer, tmp_path: Path) -> None:
    api = server.api(**_plug_in(tmp_path))
    api.request("GET", "/version")
    server.answer = lambda request: (401 if request.headers["authorization"] == "Bearer 1" else 200, {})
    api.request("GET", "/version")
    api.request("GET", "/version")
    assert _tokens(server) == ["1", "1", "2", "2"]


@pytest.mark.parametrize(("lasts_s", "tokens"), [(120, ["1", "1"]), (-1, ["1", "2"])])
def test_a_short_lived_token_is_used_until_it_expires(
    server: ApiServer, tmp_path: Path, lasts_s: int, tokens: list[str]
) -> None:
    expires = f"{datetime.now(UTC) + timedelta(seconds=lasts_s):%FT%TZ}"
    api = server.api(**_plug_in(tmp_path, expirationTimestamp=expires))
    api.request("GET", "/version")
    api.request("GET", "/version")
    assert _tokens(server) == tokens


def test_a_missing_plug_in_is_bad_input_and_nothing_is_sent_anonymously(server: ApiServer) -> None:
    api = server.api(exec={"apiVersion": _VERSION, "command": "no-such-login", "installHint": "install it"})
    with pytest.raises(BadInput, match=r"(?s)no-such-login gave none.*Try: install it"):
        api.request("GET", "/version")
    assert not server.requests


def test_certificates_are_loaded_once_and_verified_without_the_strict_flag(server: ApiServer) -> None:
    server.api()
    config = json.loads(server.kubeconfig.read_text())
    config["clusters"][0]["cluster"] = {"server": "https://127.0.0.1:9", "certificate-authority": certifi.where()}
    server.kubeconfig.write_text(json.dumps(config))
    pool = KubernetesApi(Context("staging")).login().client.rest_client.pool_manager.connection_pool_kw
    tls = pool["ssl_context"]
    assert (tls.verify_mode, tls.verify_flags & ssl.VERIFY_X509_STRICT) == (ssl.CERT_REQUIRED, 0)
    assert (bool(tls.get_ca_certs()), pool["ca_certs"], pool["cert_file"]) == (True, None, None)


def test_a_rejected_login_is_bad_input(server: ApiServer) -> None:
    server.answer = lambda _: (401, {"message": "Unauthorized"})
    with pytest.raises(BadInput, match=r"(?s)does not accept the login.*log in again"):
        ask_consent(server.api(), ["shop"], [Activity.OBSERVE])


def test_missing_permissions_are_bad_input_that_names_them(server: ApiServer) -> None:
    server.answer = lambda request: (201, {"status": {"allowed": "portforward" not in str(request.body)}})
    with pytest.raises(BadInput, match=r"(?s)may not get pods/portforward.*--print-role"):
        ask_consent(server.api(), ["shop"], [Activity.OBSERVE])


@pytest.mark.parametrize(
    ("refusal", "sent"),
    [
        ((429, {"message": "Too many requests"}, _AT_ONCE), 11),
        ((429, {"message": "Too many requests"}, {"Retry-After": "3600"}), 1),
        ((429, {"message": "Cannot evict pod as it would violate the pod's disruption budget."}, _AT_ONCE), 1),
        ((500, {}), 1),
    ],
)
def test_only_a_busy_server_is_asked_again_and_within_a_bound(server: ApiServer, refusal: Any, sent: int) -> None:
    server.answer = lambda _: refusal
    with pytest.raises(Refused):
        server.api().request("GET", "/version")
    assert len(server.requests) == sent


def test_a_request_succeeds_once_the_server_is_no_longer_busy(server: ApiServer) -> None:
    server.answer = lambda _: (429, {}, _AT_ONCE) if len(server.requests) < 3 else (200, {"major": "1"})
    assert server.api().request("GET", "/version").json() == {"major": "1"}
