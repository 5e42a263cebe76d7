"""sim needs only the engine's API: over TCP with TLS, over SSH, or through a socket of another network namespace."""

import json
import re
import signal
import textwrap

import pytest
import redis

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.stacks.sweeping import stacks_present
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.example_shop import ERRORS, errors_in
from tests.docker.hosts.debian_packages import must
from tests.docker.hosts.remote_engine import remote_engine
from tests.docker.hosts.throwaway_engine import needs_a_second_engine, throwaway_engine
from tests.docker.kept import SIM
from tests.docker.shared_cluster import skip_without_cluster

pytestmark = [needs_a_second_engine, pytest.mark.xdist_group("remote engine")]

_TEST = """
    import redis, sim

    def test_a_large_value_and_a_fault():
        with sim.platform(["redis"]) as platform:
            client = redis.from_url(platform.redis().url)
            assert client.set("large", bytes(8_000_000)) and len(client.get("large")) == 8_000_000
            platform.faults.kill("redis").heal()
            assert redis.from_url(platform.redis().url).ping()
"""
_HOLDING = """python -c "
import sim, time
with sim.platform(['redis']):
    print('up', flush=True)
    time.sleep(600)"
"""


@pytest.fixture(scope="module")
def remote():
    images = ensure_images(["pause", "network-tools", "redis"], say=print)
    with remote_engine() as made:
        made.engine.copy_images(connect(), *(image.reference for image in images.values()), "sim/network-tools:latest")
        yield made


def _stacks(remote):
    return stacks_present(remote.engine.client)


def _route(remote, **variables):
    remote.run("sim doctor --json > doctor.json", **variables)
    checks = json.loads((remote.home / "doctor.json").read_text())["checks"]
    return next(check["found"] for check in checks if check["name"] == "published ports")


@pytest.mark.parametrize("way", [pytest.param("tls", marks=pytest.mark.gate), "ssh", "socket"])
def test_a_test_gets_its_server(remote, way):
    variables = {"tls": dict, "ssh": remote.over_ssh, "socket": remote.over_its_socket}[way]()
    (remote.home / "test_it.py").write_text(textwrap.dedent(_TEST))
    assert "through a tunnel" in _route(remote, **variables)
    assert "1 passed" in remote.run("pytest test_it.py", **variables)


def test_beside_the_engine_nothing_is_tunnelled(remote):
    assert "reached directly" in remote.engine.sim("doctor").stdout


def test_an_engine_without_a_default_bridge_is_still_usable():
    with throwaway_engine(settings={"bridge": "none"}) as engine:
        engine.copy_images(connect(), ensure_images(["network-tools"], say=print)["network-tools"].reference)
        doctor = engine.sim("doctor")
    assert (doctor.returncode, "not checked without a default bridge" in doctor.stdout) == (0, True), doctor


def _answers(url):
    try:
        return redis.from_url(url, socket_timeout=2).ping()
    except redis.RedisError:
        return False


def test_a_kept_stack_is_reachable_without_a_command_and_no_other_machine_sweeps_it(remote):
    remote.run("sim up --only redis --stack kept")
    (url,) = set(re.findall(r"redis://[^'\"\s]+", remote.run("sim env --stack kept")))
    assert _answers(url)
    published = [port for each in remote.engine.client.api.containers() for port in each["Ports"] if "IP" in port]
    assert {port["IP"] for port in published} == {"127.0.0.1"}

    for process in remote.processes():  # as a reboot does
        process.kill()
    assert poll(lambda: not _answers(url), SystemClock(), deadline_s=DEADLINE_S)
    remote.run("sim status --stack kept")
    assert _answers(url)

    another = "mount -t tmpfs none $XDG_STATE_HOME; hostname another; sim sweep"
    assert "nothing to sweep" in remote.run(f"unshare --uts --mount bash -ec '{another}'")
    remote.run("sim down --stack kept")
    assert poll(lambda: not remote.processes(), SystemClock(), deadline_s=DEADLINE_S), "the tunnel has stayed"


def test_the_engines_side_cleans_up_after_a_cancelled_job(remote):
    with remote.start(_HOLDING) as job:
        assert "up\n" in job.stdout
        assert _stacks(remote)
        processes = remote.processes()
        for ending in (signal.SIGSTOP, signal.SIGKILL):  # or the watchdog would be quicker
            for process in processes:
                process.send_signal(ending)
    assert poll(lambda: not _stacks(remote), SystemClock(), deadline_s=DEADLINE_S, poll_s=0.5)
    assert poll(lambda: not remote.engine.client.api.containers(all=True), SystemClock(), deadline_s=DEADLINE_S)


def test_policies_admit_connections_that_do_not_come_from_the_bridge(remote):
    """As on Docker Desktop."""
    rule = 'oifname != { "lo", "cable" } fib saddr type local meta l4proto tcp snat to 192.168.65.1'
    table = f"table ip desktop {{ chain out {{ type nat hook postrouting priority 0; {rule}; }}; }}"
    must(*remote.engine.inside("nft", table))
    try:
        assert "pods see 192.168.65.1" in _route(remote)
        remote.run("sim run conformance/cache-answer --only redis")
    finally:
        must(*remote.engine.inside("nft", "delete table ip desktop"))


@pytest.mark.parametrize(
    ("loss", "exit_code", "said"),
    [
        ("", 0, "PASS"),
        ("its stream", 3, "has lost its connection to the engine"),
        ("the whole API", 3, "The engine did not answer"),
    ],
)
def test_a_lost_connection_is_unknown_with_its_cause(remote, loss, exit_code, said, tmp_path):
    def has_written():
        return any('"write"' in history.read_text() for history in tmp_path.glob("*/history.jsonl"))

    chain = "type filter hook input priority 0; tcp dport 2376 reject with tcp reset;"
    with remote.start(f"sim run failover/cache-entries --only redis --report {tmp_path}") as job:
        assert poll(has_written, SystemClock(), deadline_s=DEADLINE_S)
        for container in remote.engine.client.api.containers() if loss == "its stream" else ():
            if "multiplexing" in container["Command"]:
                remote.engine.client.api.kill(container["Id"])
        if loss == "the whole API":
            must(*remote.engine.inside("nft", f"table ip cut {{ chain arriving {{ {chain} }}; }}"))
        output = " ".join(job.communicate()[0].split())
    if loss == "the whole API":
        must(*remote.engine.inside("nft", "delete table ip cut"))
    assert (job.returncode, said in output) == (exit_code, True), output


@pytest.fixture(scope="module")
def with_all_images():
    skip_without_cluster()
    must(*SIM, "images", "ensure")
    own = [tag for image in connect().api.images() for tag in image["RepoTags"] or () if tag.startswith("sim/")]
    with remote_engine(packages=True) as made:
        must("bash", "-c", f"docker save {' '.join(own)} | docker -H unix://{made.engine.folder}/docker.sock load")
        yield made


@pytest.mark.alone
def test_the_main_job_passes(with_all_images):
    with_all_images.run("sim run --essential")
    assert "crossed a tunnel" in (with_all_images.home / "reports/latest/index.html").read_text()


@pytest.mark.alone
def test_the_faulty_shop_has_its_five_causes_and_the_corrected_one_serves_pytest(with_all_images):
    remote = with_all_images
    remote.run("sim init --example shop && cd shop && sim verify faulty --build", exit_code=1)
    report = json.loads((remote.home / "shop/reports/verify/latest/verify.json").read_text())
    assert errors_in(report) == ERRORS["faulty"]
    assert any("crossed a tunnel" in note for note in report["notes"])

    assert "1 passed" in remote.run("cd shop && sim up corrected --build --stack shop && pytest --sim-stack shop")
    remote.run("cd shop && sim down --stack shop")
    assert not _stacks(remote)
