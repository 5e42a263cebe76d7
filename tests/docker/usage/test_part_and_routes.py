"""A part of a deployment, and the addresses of its public hosts, in ``sim up`` and ``sim verify``."""

import json
import subprocess
import sys
import textwrap

import pytest
import requests
import yaml

from sim.clock import SystemClock
from sim.support.waiting import poll
from tests.docker.kept import SIM, removed_afterwards
from tests.docker.programs.client_manifests import _object, _served, redis
from tests.docker.shared_cluster import skip_without_cluster

_STACK = "part-test"
_SITE, _GATEWAY = "site.example.org", "gateway.example.org"
_SETTINGS = f"""
    urls = ["http://{_GATEWAY}/v2/", "http://{_SITE}/blog/"]

    [deployments.site]
    paths = ["all.yaml"]

    [[sync]]
    into = "blog"
    path = "posts"
    target = "/tmp/www/blog"

    [[sync]]
    into = "pages"
    path = "pages"
    target = "/tmp/www/synced"
"""
_TESTS = """
    import pytest, redis, requests

    @pytest.mark.sim("api")
    def test_the_part_is_there(sim_service, sim_platform):
        with pytest.raises(Exception, match="only a part of its deployment, without blog"):
            sim_platform.service("blog")
        assert requests.get(sim_service.url, timeout=5).text == "api"
        redis.from_url(sim_service.redis.url).set("kept", "by a test")
"""


def _application(name, folder, **variables):
    serve = f"mkdir -p /tmp/www/{folder}; printf {name} | tee /tmp/www/index.html /tmp/www/{folder}/index.html"
    container = {
        "name": name,
        "image": "busybox",
        "command": ["sh", "-c", f"{serve}; exec httpd -f -p 8080 -h /tmp/www"],
        "env": [{"name": key, "value": value} for key, value in variables.items()],
        "readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1},
    }
    return _served("Deployment", name, 8080, {"containers": [container], "terminationGracePeriodSeconds": 1})


def _manifests():
    paths = [
        {"path": path, "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 8080}}}}
        for path, name in {"/": "pages", "/api": "api", "/blog": "blog"}.items()
    ]
    ingress = _object(
        "networking.k8s.io/v1", "Ingress", "site", spec={"rules": [{"host": _SITE, "http": {"paths": paths}}]}
    )
    ingress["metadata"]["annotations"] = {"nginx.ingress.kubernetes.io/limit-rps": "5"}
    rewrite = {
        "type": "URLRewrite",
        "urlRewrite": {"path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/api"}},
    }
    to_api = {"backendRefs": [{"name": "api", "port": 8080}]}
    rules = [
        to_api | {"matches": [{"path": {"value": "/v2"}}], "filters": [rewrite]},
        to_api | {"matches": [{"path": {"type": "Exact", "value": "/missing"}}]},
    ]
    route = {"parentRefs": [{"name": "public"}], "hostnames": [_GATEWAY], "rules": rules}
    return yaml.safe_dump_all(
        [
            *_application("pages", "pages", API_URL="http://api:8080"),
            *_application("api", "api", REDIS_URL="redis://cache:6379"),
            *_application("blog", "blog"),
            *redis(),
            ingress,
            _object("gateway.networking.k8s.io/v1", "HTTPRoute", "api", spec=route),
        ]
    )


def _run(*command, code=0):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=900)
    assert done.returncode == code, done.stdout + done.stderr
    return done


def _sim(*words, code=0):
    return _run(*SIM, *words, code=code)


def _status():
    return json.loads(_sim("status", "--json").stdout)


def _running():
    return sorted(row["app"] for row in _status()["servers"])


def _urls():
    return {route["host"]: route["url"] for route in _status()["routes"]}


def _page(url, expected):
    """The agent hears of a pod a moment after it is Ready."""

    def get():
        answer = requests.get(url, timeout=10)
        return answer.text if answer.ok else answer.status_code

    return poll(get, SystemClock(), deadline_s=30, satisfied=lambda got: got == expected)


def _redis(*words):
    return _sim("shell", "cache", "--", "redis-cli", *words).stdout.strip()


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("site")
    (folder / "all.yaml").write_text(_manifests())
    (folder / "sim.toml").write_text(textwrap.dedent(_SETTINGS))
    (folder / "test_api.py").write_text(textwrap.dedent(_TESTS))
    for synced in ("posts", "pages"):
        (folder / synced).mkdir()
        (folder / synced / "index.html").write_text("first")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        patch.chdir(folder)
        yield folder


@pytest.fixture(scope="class")
def started(project):  # noqa: ARG001 - the current folder
    with removed_afterwards(_STACK):
        yield _sim("up", "--only", "pages", "--stack", _STACK).stdout


@pytest.mark.usefixtures("started")
class TestStack:
    """They share one stack, which the last one lets grow."""

    def test_a_part_starts_with_what_it_needs_and_each_host_routes_by_path(self, started):
        urls = _urls()
        assert _running() == ["api", "cache", "pages"]
        assert "Left out: blog" in started
        assert urls[_SITE] in started
        assert "ignores nginx.ingress.kubernetes.io/limit-rps" in started
        assert json.loads(_sim("env", "--format=json").stdout)["SITE_EXAMPLE_ORG_URL"] == urls[_SITE]
        pages = {f"{urls[_SITE]}/": "pages", f"{urls[_SITE]}/api": "api", f"{urls[_GATEWAY]}/v2/": "api"}
        for url, expected in (pages | {f"{urls[_SITE]}/blog/": 503, f"{urls[_GATEWAY]}/": 404}).items():
            assert _page(url, expected) == expected, url
        assert "did you mean 'pages'" in _sim("up", "--only", "pagse", "--stack", _STACK, code=2).stderr

    def test_snapshots_tests_and_the_reset_work_on_a_part(self):
        _redis("set", "kept", "mine")
        _sim("snapshot", "save", "part.sim")
        _run(sys.executable, "-m", "pytest", "-q", "test_api.py", "--sim-stack", _STACK)
        assert _redis("get", "kept") == "mine"
        _sim("reset")
        assert _redis("get", "kept") == ""
        _sim("snapshot", "restore", "part.sim", "--stack", _STACK)
        assert (_redis("get", "kept"), _running()) == ("mine", ["api", "cache", "pages"])

    def test_the_watch_copies_into_a_part(self, project):
        url, watch = f"{_urls()[_SITE]}/synced/", [*SIM, "up", "--only", "pages", "--watch", "--yes"]
        with subprocess.Popen(watch, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as watching:
            try:
                assert any("Watching for changes" in line for line in watching.stderr)
                (project / "posts" / "index.html").write_text("second")
                (project / "pages" / "index.html").write_text("second")
                assert _page(url, "second") == "second"
            finally:
                watching.terminate()

    def test_a_stack_keeps_its_part_its_addresses_and_its_data_and_only_grows(self):
        urls = _urls()
        _redis("set", "kept", "for good")
        _sim("down", "--keep-data", "--yes")
        _sim("up")
        assert (_running(), _urls(), _page(urls[_SITE], "pages")) == (["api", "cache", "pages"], urls, "pages")
        other = _sim("up", "--only", "blog", "--yes")
        assert "keeps what it has already: api, cache, pages" in other.stderr
        assert (_running(), _urls()) == (["api", "blog", "cache", "pages"], urls)
        assert (_redis("get", "kept"), _page(f"{urls[_SITE]}/blog/", "blog")) == ("for good", "blog")


@pytest.mark.usefixtures("project")
def test_a_verification_of_a_part_requests_its_routes_and_blames_nothing_that_it_left_out():
    words = "verify", "--part", "api", "--steps", "3,4,5", "--drills", "delete", "--workload", "cache", "--json"
    report = json.loads(_sim(*words, code=1).stdout)
    results = report["results"]
    requests_made = {(each["rule"], each["aspect"]): each["status"] for each in results if "-fails" in each["rule"]}
    assert requests_made["route-fails", f"{_GATEWAY}/v2"] == "PASS"
    assert requests_made["url-fails", f"{_GATEWAY}/api/"] == "PASS"
    assert requests_made["route-fails", f"{_GATEWAY}/missing"] == "FAIL"
    left_out = {entry["name"] for entry in report["entries"] if entry["not_checked"] == "left-out"}
    assert left_out == {"Deployment default/pages", "Deployment default/blog"}
    about_the_rest = [each for each in results if each["subject"].endswith(("/pages", "/blog"))]
    assert {each["not_checked"] for each in about_the_rest} == {"left-out"}


@pytest.mark.usefixtures("project")
def test_pytest_starts_a_part_for_itself():
    _run(sys.executable, "-m", "pytest", "-q", "test_api.py", "-o", "sim_manifests=site --only api")
