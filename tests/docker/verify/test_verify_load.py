"""Load through applications, growth and cut connections: each defect is found, and each twin passes."""

import json
import subprocess

import pytest
import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import READY, web, write_manifests
from tests.recordings.kept_runs import keep_run

_LIMITED = READY | {"resources": {"limits": {"memory": "256Mi"}}}


def _sim(folder, *words, code=0):
    done = subprocess.run([*SIM, *words], cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stderr[-3000:] + done.stdout[-3000:]
    return done.stdout


def _verify(folder, applications, code, *options):
    """Returns the results by rule and workload, and the severities of the failures among them."""
    write_manifests(folder, [part for application in applications for part in application], "load_program.py")
    report = json.loads(_sim(folder, "verify", "all.yaml", "--no-topology", "--json", *options, code=code))
    assert_judged_alike(folder / "reports/verify/latest", code, "PRIVATE KEY")
    failures_last = sorted(report["results"], key=lambda result: result["status"] == "FAIL")
    results = {(result["rule"], result["subject"].rpartition("/")[2]): result for result in failures_last}
    return results, {key: result["severity"] for key, result in results.items() if result["status"] == "FAIL"}


@pytest.mark.gate
@pytest.mark.recorded
@pytest.mark.alone
def test_leaks_are_found_and_a_bounded_cache_is_none(tmp_path):
    (tmp_path / "sim.toml").write_text("load = {max_rate_per_s = 200}")
    names = ("leaks", "leaks-files", "litters", "awaits-upgrade", "caches")
    applications = [web(name, name, _LIMITED) for name in names]
    for deployment, _ in applications:  # each rollout under load would wait half a minute for SIGKILL
        deployment["spec"]["strategy"] = {"type": "Recreate"}
    results, failures = _verify(tmp_path, applications, 0, "--only=6")
    keep_run("growth", tmp_path / "reports/verify/latest")

    assert failures == {("resource-grows", name): "warning" for name in names[:4]}
    aspects = [results["resource-grows", name]["aspect"] for name in names]
    assert aspects == ["memory", "open files", "volume /tmp", "open files", ""]
    assert "asks for a WebSocket. " in results["resource-grows", "awaits-upgrade"]["message"]
    assert results["resource-grows", "leaks"]["numbers"]["per_request"] == pytest.approx(8192, rel=0.1)
    assert results["resource-grows", "caches"]["status"] == "PASS"


@pytest.mark.alone
def test_refusals_are_fine_but_a_loss_a_jam_and_a_restart_are_not(tmp_path):
    journey = '[[journeys]]\nname = "{0}"\nwrite = {{url = "{1}", method = "POST"}}\nread = {{url = "{1}"}}\n'
    journeys = [journey.format(name, f"http://{name}:8080/notes/{{id}}") for name in ("drops", "refuses")]
    (tmp_path / "sim.toml").write_text("objectives = {refuses = {p99_ms = 900, rate_per_s = 10}}\n" + "".join(journeys))
    applications = [web(name, name, _LIMITED) for name in ("drops", "refuses", "jams", "sheds")]
    for name, path in (("probe-waits", "/"), ("probe-answers", "/healthz")):
        probe = {"httpGet": {"path": path, "port": 8080}, "periodSeconds": 2, "initialDelaySeconds": 10}
        applications.append(web(name, "queues", _LIMITED | {"livenessProbe": probe}, grace_s=1))
    results, failures = _verify(tmp_path, applications, 1, "--only=6", "--complete")

    assert failures == {
        ("overload-not-survived", "drops"): "error",
        ("overload-not-survived", "jams"): "error",
        ("restarts-under-load", "probe-waits"): "warning",
    }
    for name in ("refuses", "sheds", "probe-answers"):
        assert results["overload-not-survived", name]["status"] == "PASS"
    assert results["service-too-slow", "refuses"]["status"] == "PASS"


@pytest.mark.alone
def test_a_soak_finds_a_rare_reset_and_a_rare_refusal_is_none(tmp_path):
    (tmp_path / "sim.toml").write_text("load = {max_rate_per_s = 200, soak_s = 20}")
    _, failures = _verify(tmp_path, [web(name, name, _LIMITED) for name in ("hangs-up", "limits")], 0, "--only=6")

    assert failures == {("overload-not-survived", "hangs-up"): "warning"}


@pytest.mark.recorded
def test_a_stream_that_stays_away_is_an_error_only_if_work_stops(tmp_path):
    followers = {"stops": "needs-feed", "goes-deaf": "", "resumes": "needs-feed resumes", "idles": "idles"}
    applications = [web(name, does, READY, uses={"FEED_HOST": "feed"}) for name, does in followers.items()]
    results, failures = _verify(tmp_path, [web("feed", "", READY), *applications], 1, "--only=5", "--drills=cut")
    keep_run("cut", tmp_path / "reports/verify/latest")

    assert failures == {("does-not-reconnect", "stops"): "error", ("does-not-reconnect", "goes-deaf"): "warning"}
    assert results["does-not-reconnect", "resumes"]["status"] == "PASS"


@pytest.mark.recorded
def test_a_stream_that_goes_silent_needs_a_timeout(tmp_path):
    followers = {"waits": "needs-feed resumes", "times-out": "needs-feed resumes times-out", "idles": "idles"}
    applications = [web(name, does, READY, uses={"FEED_HOST": "feed"}) for name, does in followers.items()]
    results, failures = _verify(tmp_path, [web("feed", "", READY), *applications], 1, "--only=5", "--drills=silence")
    keep_run("silence", tmp_path / "reports/verify/latest")

    assert failures == {("does-not-reconnect", "waits"): "error"}
    assert results["does-not-reconnect", "times-out"]["status"] == "PASS"


_STACK = "planted-test"
_QUICK_WORKER = ["python3", "-c", "import shipping; shipping.BOOKING_S = 0; shipping.consume()"]
_SLOW_ORDERS = """
import orders, time, gunicorn.app.wsgiapp as server
publish = orders.publish
def slowly(order):
    held = b"x" * {held_bytes}
    time.sleep(0.5)
    publish(order)
orders.publish = slowly
server.run()
"""


def _slow_orders(held_bytes):
    return ["python3", "-c", _SLOW_ORDERS.format(held_bytes=held_bytes), "-b", ":8000", "--threads=32", "orders:app"]


_PLANTED = {
    "worker": ("shipping", {}),
    "cpu-limit": ("orders", {"orders": ("resources/limits/cpu", "100m")}),
    "memory-limit": ("orders", {"orders": ("command", _slow_orders(33 * 2**20))}),
    "connections": ("mysql", {"orders": ("command", _slow_orders(0)), "mysql": ("args", ["--max-connections=6"])}),
}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    folder = tmp_path_factory.mktemp("planted")
    _sim(folder, "init", "--example", "shop")
    folder /= "shop"
    with (folder / "sim.toml").open("a") as settings:
        settings.write("[load]\nmax_rate_per_s = 2000\n")
    with removed_afterwards(_STACK):
        _sim(folder, "up", "overlays/corrected", "--build", "--stack", _STACK)
        yield folder


@pytest.mark.alone
def test_sim_load_sends_the_journeys_to_a_stack(shop):
    words = ("load", "--stack", _STACK, "--rate=3", "--duration=3", "--mix=order", "--max-errors=0", "--json")
    assert json.loads(_sim(shop, *words))["kinds"]["order"]["count"] == 9
    assert int(_sim(shop, "shell", "--stack", _STACK, "mysql", "-Ne", "SELECT count(*) FROM orders")) >= 18


@pytest.mark.alone
@pytest.mark.parametrize("limit", _PLANTED)
def test_the_planted_bottleneck_is_named(shop, limit):
    culprit, changes = _PLANTED[limit]
    patches = []
    for name, (field, value) in ({"shipping": ("command", _QUICK_WORKER), **changes} if changes else {}).items():
        operation = {"op": "add", "path": f"/spec/template/spec/containers/0/{field}", "value": value}
        patches.append({"target": {"group": "apps", "name": name}, "patch": json.dumps([operation])})
    (shop / limit).mkdir()
    overlay = {"resources": ["../overlays/corrected"], "patches": patches}
    (shop / limit / "kustomization.yaml").write_text(yaml.safe_dump(overlay))

    report = json.loads(_sim(shop, "verify", limit, "--build", "--only=6", "--stack", _STACK, "--yes", "--json"))

    (order,) = (result for result in report["results"] if result["aspect"] == "journey order")
    assert (order["status"], order["facts"]["values"]) == ("PASS", [limit]), order
    assert f"Then {culprit} " in order["message"]
