"""``sim verify`` runs the user's own programs: from a registry that asks for a password, and from a Dockerfile."""

from __future__ import annotations

import base64
import json
import os
import secrets
import subprocess
from contextlib import suppress

import pytest
import requests
from docker.errors import APIError

from sim.clock import SystemClock
from sim.engine.connection import connect
from sim.engine.images.ensure import ensure_images
from sim.engine.images.leftovers import task_labels
from sim.support.waiting import poll
from tests.docker.deadlines import DEADLINE_S
from tests.docker.kept import SIM
from tests.unit.samples.repositories import deployment, service

_LOGIN = {"username": "puller", "password": secrets.token_hex(12)}
_SERVE = (
    """perl -e 'print "puller:", crypt($ENV{PASSWORD}, q($2b$05$) . "a" x 22), "\\n"' >/tmp/logins"""
    " && exec docker-registry serve /etc/docker/registry/config.yml"
)
_DOCKERFILE = """FROM {base}
RUN mkdir /www && echo {page} >/www/index.html
CMD ["httpd", "-f", "-p", "80", "-h", "/www"]
"""


def _write_dockerfile(folder, base):
    folder.mkdir()
    (folder / "Dockerfile").write_text(_DOCKERFILE.format(base=base, page=secrets.token_hex(8)))


@pytest.fixture
def registry():
    """Its address, and the client."""
    client = connect()
    image = ensure_images(["registry"], say=print, client=client)["registry"].reference
    variables = {"PASSWORD": _LOGIN["password"], "REGISTRY_AUTH": "htpasswd"}
    variables |= {"REGISTRY_AUTH_HTPASSWD_REALM": "shop", "REGISTRY_AUTH_HTPASSWD_PATH": "/tmp/logins"}  # noqa: S108 - in its container
    ports, labels = {"5000/tcp": ("127.0.0.1", None)}, task_labels("test")
    container = client.containers.run(
        image, ["sh", "-c", _SERVE], detach=True, environment=variables, ports=ports, labels=labels
    )
    container.reload()
    host = f"127.0.0.1:{container.ports['5000/tcp'][0]['HostPort']}"

    def asks_for_a_login():
        with suppress(requests.RequestException):
            return requests.get(f"http://{host}/v2/", timeout=1).status_code == 401
        return False

    try:
        assert poll(asks_for_a_login, SystemClock(), deadline_s=DEADLINE_S)
        yield host, client
    finally:
        container.remove(force=True, v=True)
        for tag in (tag for each in client.api.images() for tag in each["RepoTags"] or ()):
            if tag.startswith((f"{host}/", "sim-built/built-here:")):
                with suppress(APIError):
                    client.api.remove_image(tag)


@pytest.mark.gate
def test_a_private_image_and_a_built_one_run_and_are_drilled_and_a_missing_tag_is_an_error(registry, tmp_path):
    host, client = registry
    base = ensure_images(["busybox"], say=print, client=client)["busybox"].reference
    for name in ("private", "built-here"):
        _write_dockerfile(tmp_path / name, base)
    client.images.build(path=str(tmp_path / "private"), tag=f"{host}/private:1", rm=True)
    assert "error" not in client.api.push(f"{host}/private", "1", auth_config=_LOGIN)
    client.api.remove_image(f"{host}/private:1")
    login = base64.b64encode(":".join(_LOGIN.values()).encode()).decode()
    (tmp_path / "config.json").write_text(json.dumps({"auths": {host: {"auth": login}}}))
    (tmp_path / "compose.yaml").write_text("services:\n  built-here:\n    build: built-here\n")
    images = {"private": f"{host}/private:1", "built-here": f"{host}/built-here:1", "misspelt": f"{host}/private:2"}
    pod, probe = {"terminationGracePeriodSeconds": 1}, {"httpGet": {"port": 80}, "periodSeconds": 1}
    objects = (
        deployment(name, None, image, 1, pod, readinessProbe=probe) + service(name) for name, image in images.items()
    )
    (tmp_path / "all.yaml").write_text("".join(objects))

    command = [*SIM, "verify", ".", "--pull", "--build", "--only", "3,5", "--drills", "delete", "--json"]
    variables = os.environ | {"DOCKER_CONFIG": str(tmp_path), "SIM_OFFLINE": "0"}
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)

    assert done.returncode == 1, done.stderr
    report = json.loads(done.stdout)
    found = {
        (each["rule"], each["subject"].split()[-1], each["status"]) for each in report["results"] if each["subject"]
    }
    assert {
        (rule, name, "PASS") for rule in ("does-not-start", "does-not-recover") for name in ("private", "built-here")
    } <= found
    errors = [each for each in report["results"] if (each["status"], each["severity"]) == ("FAIL", "error")]
    assert [(each["rule"], each["subject"]) for each in errors] == [("image-missing", "Deployment misspelt")]
    assert (report["coverage"]["own_programs"], report["coverage"]["disrupted"]) == (2, 2)
    assert not client.api.images(images["built-here"]), "a build moves no tag of the user's"
    assert _LOGIN["password"] not in done.stdout + done.stderr
