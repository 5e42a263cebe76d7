"""``sim verify`` on servers of which the manifests hide the kind, the port, the password or the data directory."""

from __future__ import annotations

import hashlib
import json
import subprocess

import pytest
import yaml

from tests.docker.judged_again import assert_judged_alike
from tests.docker.kept import SIM
from tests.docker.shared_cluster import skip_without_cluster

_IN_A_SECRET = "opens-nothing-51c7"
_MAKE_PASSWORD = "$(printf seed | sha256sum | cut -c1-24)"
_MADE_AT_START = hashlib.sha256(b"seed").hexdigest()[:24]
_IMAGES = {"shop/keys": "redis:7", "shop/books": "postgres:16"}
_ACL = "user default off\\nuser shop on #$(sha256sum </secret/shop | cut -c1-64) ~* +@all\\n"
_START_REDIS = "exec redis-server /run/made/server.conf"
_SERVERS = {
    # name: image, port, the script of an init container, and that of the server
    "sessions": (
        "shop/keys:1",
        7001,
        f'printf "port 7001\\ndir /srv\\nappendonly yes\\nrequirepass {_MAKE_PASSWORD}\\n" >/run/made/server.conf',
        _START_REDIS,
    ),
    "carts": (
        "shop/keys:1",
        7001,
        'printf "port 7001\\ndir /tmp\\nappendonly yes\\n" >/run/made/server.conf',
        _START_REDIS,
    ),
    "users": (
        "redis:7",
        6379,
        f'printf "dir /srv\\nappendonly yes\\n{_ACL}" >/run/made/server.conf',
        _START_REDIS,
    ),
    "moved": (
        "redis:7",
        6390,
        "true",
        f'printf "port 6390\\ndir /srv\\nappendonly yes\\nrequirepass {_IN_A_SECRET}\\n" | redis-server -',
    ),
    "books": (
        "shop/books:1",
        5544,
        "true",
        f"PGPORT=5544 PGDATA=/srv/pg POSTGRES_PASSWORD={_MAKE_PASSWORD} exec docker-entrypoint.sh postgres",
    ),
}


def hidden_server(name):
    """Its StatefulSet and its Service. It needs the Secret ``accounts``."""
    image, port, prepare, start = _SERVERS[name]
    mounts = [{"name": "made", "mountPath": "/run/made"}]
    init = {"name": "prepare", "image": image, "command": ["sh", "-c", prepare]}
    container = {"name": "server", "image": image, "args": ["sh", "-c", start]}
    pod = {
        "initContainers": [init | {"volumeMounts": [*mounts, {"name": "secret", "mountPath": "/secret"}]}],
        "containers": [container | {"volumeMounts": [*mounts, {"name": "data", "mountPath": "/srv"}]}],
        "volumes": [{"name": "made", "emptyDir": {}}, {"name": "secret", "secret": {"secretName": "accounts"}}],
        "terminationGracePeriodSeconds": 3,
    }
    pod["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": port}, "periodSeconds": 1}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "serviceName": name,
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    yield {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}
    service = {"selector": {"app": name}, "ports": [{"port": port}]}
    yield {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": service}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """Its exit code, its document and its folder."""
    skip_without_cluster()
    folder = tmp_path_factory.mktemp("running")
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "accounts"}}
    objects = [
        secret | {"stringData": {"shop": _IN_A_SECRET}},
        *(one for name in _SERVERS for one in hidden_server(name)),
    ]
    (folder / "servers.yaml").write_text(yaml.safe_dump_all(json.loads(json.dumps(objects))))
    command = [*SIM, "verify", str(folder / "servers.yaml"), "--no-topology", "--only", "starts,survives", "--json"]
    command += [f"--image={name}={image}" for name, image in _IMAGES.items()]
    command += ["--drills", "delete", "--complete", "--report", str(folder / "reports")]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout), folder / "reports" / "latest"


def _results(run, rule):
    return {result["subject"].split()[-1]: result for result in run[1]["results"] if result["rule"] == rule}


def test_each_server_is_drilled_and_only_the_one_beside_its_volume_loses_writes(run):
    writes = _results(run, "writes-lost")
    assert {name: result["status"] for name, result in writes.items()} == dict.fromkeys(_SERVERS, "PASS") | {
        "carts": "FAIL"
    }
    assert all(result["numbers"]["acknowledged"] for result in writes.values())
    assert "/tmp is on no volume" in writes["carts"]["evidence"]  # noqa: S108 - in the pod
    assert run[1]["coverage"]["drilled_servers"] == len(_SERVERS)


def test_only_the_server_without_a_password_is_open(run):
    assert [name for name, one in _results(run, "server-password-weak").items() if one["status"] == "FAIL"] == ["carts"]


@pytest.mark.parametrize("password", [_IN_A_SECRET, _MADE_AT_START])
def test_it_is_judged_alike_from_its_folder_which_has_no_password(run, password):
    assert_judged_alike(run[2], run[0], password)
