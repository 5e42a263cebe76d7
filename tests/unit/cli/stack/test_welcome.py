"""Welcome text of a running stack: its addresses, commands to paste, and no password in the JSON form."""

from __future__ import annotations

import json
import shlex
from dataclasses import replace
from pathlib import Path

import pytest

from sim.cli.stack.welcome import Welcome, welcome
from sim.stacks.saved.secrets import generate
from sim.stacks.saved.state import authority_file
from sim.stacks.server_rows import ServerRow
from sim.topology.plan.model import Plan, ServerSpec
from tests.unit.samples.topologies.plan_sample import plan


def _rows(full_plan: Plan, **states: str) -> list[ServerRow]:
    """One row per server, each with its own ports; ready unless ``states`` gives another state for its kind."""
    return [
        _row(server, 32000 + 10 * n, states.get(server.kind, "ready")) for n, server in enumerate(full_plan.servers)
    ]


def _row(server: ServerSpec, base: int, state: str) -> ServerRow:
    ports = {port.name: base + n for n, port in enumerate(p for p in server.ports if p.published)}
    return ServerRow(
        server.name,
        server.kind,
        server.namespace,
        server.app,
        state,
        server.address,
        ports if state == "ready" else {},
        server.image.fidelity,
        server.section,
    )


def _port(rows: list[ServerRow], kind: str, port: str) -> int:
    return next(row.ports[port] for row in rows if row.kind == kind)


def test_welcome_prints_console_urls_and_curl_commands_for_products_and_login() -> None:
    full_plan = plan()
    rows = _rows(full_plan)
    secrets = generate(full_plan.secret_names)
    text = "\n".join(welcome("dev", full_plan, rows).lines(secrets))
    url = f"http://127.0.0.1:{_port(rows, 'gateway', 'http')}"
    gateway = text[: text.index("HTTPS")]
    first, second = gateway.index("  curl"), gateway.rindex("  curl")
    calls = [shlex.split(gateway[first:second]), shlex.split(gateway[second:])]
    assert f"{url}/api/products?limit=3" in calls[0]
    assert f"{url}/api/auth/login" in calls[1]
    body = json.loads(calls[1][calls[1].index("-d") + 1])
    assert body == {"email": "admin@example.com", "password": secrets["AUTH_SERVICE_ADMIN_PASSWORD"]}
    assert f"http://127.0.0.1:{_port(rows, 'rabbitmq', 'management')}" in text
    assert f"http://127.0.0.1:{_port(rows, 'prometheus', 'http')}" in text
    assert "sim seed --stack dev" in text


def test_welcome_prints_a_curl_command_for_the_https_ingress() -> None:
    full_plan = plan()
    rows = _rows(full_plan)
    message = welcome("dev", full_plan, rows)
    text = "\n".join(message.lines(generate(full_plan.secret_names)))
    call = shlex.split(text[text.index("  curl", text.index("HTTPS")) : text.index("RabbitMQ")])
    place = f"dev.votredomaine.com:{_port(rows, 'traefik', 'https')}"
    assert call[-1] == f"https://{place}/api/products?limit=3"
    assert call[call.index("--resolve") + 1] == f"{place}:127.0.0.1"
    authority = Path(call[call.index("--cacert") + 1]).expanduser()
    assert authority == authority_file("dev")
    assert message.document()["https"] == {
        "url": f"https://{place}",
        "resolve": f"{place}:127.0.0.1",
        "authority": str(authority),
    }


def test_without_products_service_welcome_prints_a_health_check_instead() -> None:
    full_plan = plan()
    rows = [row for row in _rows(full_plan) if row.app != "products-service"]
    text = "\n".join(welcome("dev", full_plan, rows).lines(generate(full_plan.secret_names)))
    assert f"  curl -s http://127.0.0.1:{_port(rows, 'gateway', 'http')}/health" in text
    assert "api/products" not in text
    assert "sim seed" not in text


def test_welcome_fits_80_columns_with_the_longest_stack_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("XDG_STATE_HOME", raising=False)
    full_plan = plan()
    message = welcome("x" * 31, full_plan, _rows(full_plan))
    lines = [*message.lines(generate(full_plan.secret_names)), *message.brief()]
    assert all(len(line) <= 80 for line in lines), [line for line in lines if len(line) > 80]


def test_welcome_json_names_the_secret_instead_of_the_password() -> None:
    """The JSON form may be stored."""
    full_plan = plan()
    document = welcome("dev", full_plan, _rows(full_plan)).document()
    assert document["login"] == {"email": "admin@example.com", "password_secret": "AUTH_SERVICE_ADMIN_PASSWORD"}
    assert document["docs"] == f"{document['gateway']}/docs"
    assert set(document["consoles"]) == {"rabbitmq", "prometheus", "alertmanager", "minio", "jaeger"}  # type: ignore[call-overload]


def test_welcome_omits_servers_that_are_down_or_not_part_of_the_stack() -> None:
    full_plan = plan()
    down = welcome("dev", full_plan, _rows(full_plan, gateway="exited", service="starting", traefik="exited"))
    assert (down.gateway, down.administrator, down.brief()) == ("", None, [])
    assert "curl" not in "\n".join(down.lines(generate(full_plan.secret_names)))
    redis_only = plan(only=("redis",))
    redis_message = welcome("dev", redis_only, _rows(redis_only))
    assert redis_message == replace(redis_message, gateway="", broker="", consoles={})
    assert redis_message.lines({}) == []


def test_gateway_without_auth_service_offers_no_login() -> None:
    full_plan = plan(only=("gateway",))
    message: Welcome = welcome("dev", full_plan, _rows(full_plan))
    assert message.gateway
    assert message.administrator is None
    assert "login" not in "\n".join(message.lines(generate(full_plan.secret_names)))
