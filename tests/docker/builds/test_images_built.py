"""The local builds: who runs in them, and the two that are ours alone."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping

import docker
import pytest
import requests

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.engine.images.leftovers import task_labels
from sim.engine.images.lock import load_lock
from sim.support.waiting import poll
from sim.topology.resolved_image import ResolvedImage
from tests.docker.deadlines import DEADLINE_S

CONFIGURATION = """\
global: {smtp_smarthost: "sink:1025", smtp_from: a@sink.local, smtp_require_tls: false, smtp_hello: rig}
route: {receiver: all, group_wait: 0s, group_interval: 1s, group_by: ["GROUP"]}
receivers:
  - name: all
    email_configs: [{to: team@sink.local, send_resolved: true}]
    slack_configs: [{api_url: "http://sink:8080/slack/team", channel: "#alerts", send_resolved: true}]
    webhook_configs: [{url: "http://sink:8080/webhook/team", send_resolved: true}]
"""


@pytest.fixture(scope="module")
def client() -> docker.DockerClient:
    return connect()


@pytest.fixture(scope="module")
def images(client: docker.DockerClient) -> Mapping[str, ResolvedImage]:
    return ensure_images(load_lock().servers, say=print, client=client)


def test_no_locally_built_server_runs_as_root(client: docker.DockerClient, images: Mapping[str, ResolvedImage]) -> None:
    """Each build sets a user of its own; and each has the version that its label claims.

    Only root may change a pod's packet filter, as the network tools do for a moment, and Fail2Ban for each ban.
    """
    for image in images.values():
        attributes = client.api.inspect_image(image.reference)
        if "sim.version" in (attributes["Config"]["Labels"] or {}):
            rootless = attributes["Config"]["User"] not in {"", "root", "0", "0:0"}
            assert rootless == (image.component not in {"network-tools", "fail2ban"}), image.component
            assert attributes["Config"]["Labels"]["sim.version"] == image.version


def test_pause_ends_at_once_when_asked(client: docker.DockerClient, images: Mapping[str, ResolvedImage]) -> None:
    """As process 1 it would ignore SIGTERM unless it handled it, and every stop would take the grace period."""
    container = client.containers.run(
        images["pause"].reference, detach=True, network_mode="none", cap_drop=["ALL"], labels=task_labels("test")
    )
    try:
        # The shell starts its child after it has set the handler. A signal before that is lost.
        assert poll(lambda: len(container.top()["Processes"] or ()) > 1, SystemClock(), deadline_s=DEADLINE_S)
        container.stop(timeout=30)
        container.reload()
        assert container.attrs["State"]["ExitCode"] == 0, "137: it was killed after the grace period"
    finally:
        container.remove(force=True)


@pytest.fixture(params=["alertname", "..."], ids=["by-name", "by-all"])
def alerting(
    request: pytest.FixtureRequest, client: docker.DockerClient, images: Mapping[str, ResolvedImage]
) -> Iterator[tuple[str, str]]:
    """A real Alertmanager that sends to the sink: (its address, the sink's)."""
    stem = f"sim-images-test-{request.node.callspec.id}"
    network = client.networks.create(stem, labels={"sim.task": "test"})
    containers = []
    try:
        for name, port in (("sink", 8080), ("alertmanager", 9093)):
            component = "alert-sink" if name == "sink" else name
            script = f"cat > /tmp/a.yml <<'END'\n{CONFIGURATION.replace('GROUP', request.param)}END\n"
            script += "exec alertmanager --config.file=/tmp/a.yml --storage.path=/tmp --cluster.listen-address="
            containers.append(
                client.containers.create(
                    images[component].reference,
                    entrypoint=[],
                    command=["sh", "-c", script] if name == "alertmanager" else ["python3", "/srv/sink.py"],
                    ports={f"{port}/tcp": ("127.0.0.1", None)},
                    network=network.name,
                    hostname=name,
                    labels=task_labels("test"),
                    name=f"{stem}-{name}",
                )
            )
            network.disconnect(containers[-1])
            network.connect(containers[-1], aliases=[name])
            containers[-1].start()
        yield _address(containers[1], 9093), _address(containers[0], 8080)
    finally:
        for container in containers:
            container.remove(force=True)
        network.remove()


def _address(container: docker.models.containers.Container, port: int) -> str:
    container.reload()
    url = f"http://127.0.0.1:{container.ports[f'{port}/tcp'][0]['HostPort']}"
    end_s = time.monotonic() + DEADLINE_S
    while True:
        try:
            requests.get(url, timeout=1)
        except requests.RequestException:
            assert time.monotonic() < end_s, container.logs(tail=20).decode()
            time.sleep(0.05)
        else:
            return url


def test_sink_records_what_a_real_alertmanager_sends_on_all_channels(alerting: tuple[str, str]) -> None:
    """Mail, Slack and webhook, firing and resolved; grouped by name alone or by every label."""
    alertmanager, sink = alerting
    alert = {"labels": {"alertname": "HighLatency", "severity": "critical", "service": "auth"}}
    for ends_at, status in (({}, "firing"), ({"endsAt": "2020-01-02T00:00:00Z"}, "resolved")):
        body = [{**alert, "startsAt": "2020-01-01T00:00:00Z", **ends_at}]
        requests.post(f"{alertmanager}/api/v2/alerts", json=body, timeout=DEADLINE_S).raise_for_status()
        wanted = {(channel, "team", status) for channel in ("email", "slack", "webhook")}
        end_s = time.monotonic() + DEADLINE_S
        while True:
            answer = requests.get(f"{sink}/deliveries", params={"alert": "HighLatency"}, timeout=DEADLINE_S).json()
            found = {(d["channel"], d["receiver"], d["status"]) for d in answer}
            if wanted <= found:
                break
            assert time.monotonic() < end_s, found
            time.sleep(0.1)
