"""What a server's process and files make of the manifests' guess, and what the checks make of that."""

from __future__ import annotations

from dataclasses import replace
from fnmatch import fnmatch

import pytest

from sim.cluster.processes import ContainerState, PodContainer
from sim.manifests.discover.observed import with_sources
from sim.servers.discovered.container import Value, text_of
from sim.servers.discovered.inspection import Process
from sim.servers.discovered.login import Credentials
from sim.verify.checks.survives.data.open_servers import judge_open_servers
from sim.verify.cluster.server_accounts import candidates_for
from sim.verify.cluster.server_logins import AnsweringPort, observed_of
from sim.verify.cluster.server_processes import server_at
from sim.verify.events import operations as ops
from sim.verify.saved.inventory import Places, reduced
from tests.unit.samples.stores_sample import on_pvc
from tests.unit.samples.verifications.verify_live_sample import (
    deployment,
    env,
    inventory_of,
    made,
    outcomes,
    seen,
    service,
)

_REDIS = Process(name="redis-server", ports=(7001,), ports_of_pod=(7001,), mount_points=("/",))
_OWN_IMAGE = on_pvc("shop/sessions:1", "/srv")
_SERVICE = service("db", 6379, 7001)


def _running(inventory, process, **state):
    (workload,) = inventory.workloads
    state = ContainerState([process] if process else [], **state)
    return server_at(PodContainer({}, "main"), state, workload, workload.containers[0], inventory)


def _saved(inventory, process, answer=None):
    """The inventory as the checks get it."""
    return reduced(inventory.with_observed([observed_of(_running(inventory, process), answer)]), Places())


def _candidates(running, files):
    return candidates_for(
        running, lambda wanted: {p: t for p, t in files.items() if any(fnmatch(p, w) for w in wanted)}
    )


def _logins(candidates):
    return [(text_of(one.user), text_of(one.password or one.root_password)) for one in candidates.accounts]


def test_a_server_under_an_own_name_is_known_by_its_process():
    inventory = inventory_of(_OWN_IMAGE, _SERVICE)
    process = replace(_REDIS, working_directory="/srv/state", mount_points=("/", "/srv"))
    assert inventory.servers == ()

    (server,) = _saved(inventory, process, AnsweringPort(7001, Credentials(), {"appendonly": "yes"})).servers

    assert (server.software, server.port, server.recognized_by) == ("redis", 7001, "its process redis-server")
    assert (server.data_path, server.data.claim, server.data_path_is_guess) == ("/srv/state", "data", False)
    assert (server.durability.lost_in_crash, server.services[0].id.name) == (None, "db")


@pytest.mark.parametrize(
    ("process", "ports"),
    [
        (replace(_REDIS, words=("redis-server *:7001 [sentinel]",)), [7001]),
        (replace(_REDIS, ports=(), ports_of_pod=(80,)), [80]),
        (replace(_REDIS, ports_of_pod=(80, 7001)), [80]),
        (replace(_REDIS, ports_of_pod=(80, 7001)), [80, 7001]),
        (_REDIS, []),
        (replace(_REDIS, name="beam.smp", words=("beam.smp", "-s", "elixir", "start_cli")), [7001]),
        (None, [7001]),
    ],
)
def test_a_sentinel_or_a_server_inside_an_application_is_none(process, ports):
    services = [service("db", port) | {"metadata": {"name": f"db-{port}", "namespace": "shop"}} for port in ports]
    assert _running(inventory_of(_OWN_IMAGE, *services), process) is None


def test_mariadb_is_told_from_mysql_by_its_executable():
    inventory, process = inventory_of(_OWN_IMAGE, _SERVICE), replace(_REDIS, name="mysqld")
    assert _running(inventory, replace(process, executable="/usr/sbin/mysqld")).guess.software == "mysql"
    assert _running(inventory, replace(process, executable="/usr/sbin/mariadbd")).guess.software == "mariadb"


@pytest.mark.parametrize(
    ("directory", "mount_points", "path", "is_on_pvc"),
    [
        ("/data/db", ("/", "/data"), "/data/db", True),
        ("/var/db", ("/", "/data"), "/var/db", False),
        ("/data/db", ("/", "/data", "/data/db"), "/data/db", False),  # a VOLUME of its image
        ("/mnt/db", ("/", "/mnt"), "/data", True),  # /data is a link, so the guess stays
        ("", ("/", "/data"), "/data", True),
    ],
)
def test_the_kernel_tells_the_volume_under_the_data(directory, mount_points, path, is_on_pvc):
    process = replace(_REDIS, working_directory=directory, mount_points=mount_points)
    (server,) = _saved(inventory_of(on_pvc("redis:7", "/data")), process).servers
    assert (server.data_path, server.data is not None) == (path, is_on_pvc)


def test_rabbitmq_shows_its_data_directory_by_its_open_files():
    files = ("/var/log/rabbit@db-0.log", "/srv/mq/rabbit@db-0/quorum/rabbit@db-0/00000001.wal")
    process = replace(_REDIS, name="beam.smp", words=("-s", "rabbit", "boot"), open_files=files)
    process = replace(process, mount_points=("/", "/srv"))
    assert _running(inventory_of(_OWN_IMAGE, _SERVICE), process).data_directory == ("/srv/mq", "/srv")


def test_reported_settings_replace_those_of_the_manifests():
    inventory = inventory_of(on_pvc("redis:7", "/data", args=["--appendonly", "yes"]))
    settings = {"appendonly": "no", "save": "", "maxmemory-policy": "allkeys-lru"}
    (server,) = _saved(inventory, _REDIS, AnsweringPort(7001, Credentials(), settings)).servers
    assert (server.durability.lost_with_pod.is_certain, server.evicts_without_log) == (True, True)


def test_a_password_is_followed_from_the_images_command_through_a_script_and_an_include():
    files = {
        "/opt/start.sh": "exec redis-server /opt/cache.conf",
        "/opt/cache.conf": "# requirepass foobared\ninclude /run/auth.conf",
        "/run/auth.conf": "requirepass made-at-start",
    }
    running = _running(
        inventory_of(_OWN_IMAGE, _SERVICE), _REDIS, words=("/opt/start.sh",), variables={"PWD": "/srv/state"}
    )
    candidates = _candidates(running, files)
    assert _logins(candidates)[0] == ("", "made-at-start")
    assert candidates.secrets == {"made-at-start"}


def test_an_acl_user_is_tried_with_the_secret_that_only_an_init_container_has():
    init = {"name": "init", "image": "busybox", "volumeMounts": [{"name": "users", "mountPath": "/users"}]}
    pod = {"initContainers": [init], "volumes": [{"name": "users", "secret": {"secretName": "users"}}]}
    secret = made("Secret", "users", stringData={"app": "from-the-secret\n"})
    running = _running(inventory_of(deployment("db", "valkey/valkey:8", 1, pod), secret), _REDIS)
    acl = "user default off\nuser old off #0a +@all\nuser probe on #0b +ping\nuser app on #0c ~* +@all\n"
    logins = _logins(_candidates(running, {"/etc/valkey/users.acl": acl}))
    assert [user for user, password in logins if password == "from-the-secret"] == ["", "app", "probe"]


def test_rabbitmq_has_the_account_that_an_init_container_has_written():
    running = _running(inventory_of(deployment("db", "rabbitmq:4")), None)
    candidates = _candidates(running, {"/etc/rabbitmq/rabbitmq.conf": "default_user = shop\ndefault_pass = in-a-file"})
    assert (_logins(candidates)[0], candidates.secrets) == (("shop", "in-a-file"), {"in-a-file"})


def test_what_was_observed_outlasts_new_secrets_and_follows_its_own():
    def secret(password):
        return made("Secret", "users", stringData={"app": password})

    inventory = inventory_of(deployment("db", "redis:7"), secret("first"))
    account = with_sources(Credentials(password=Value("first")), inventory.objects, "shop")
    inventory = inventory.with_observed([observed_of(_running(inventory, _REDIS), AnsweringPort(7001, account))])
    upgraded = inventory_of(deployment("db", "redis:7"), secret("second")).with_observed(inventory.observed)

    (server,) = upgraded.with_objects([]).servers

    assert (server.port, server.credentials.password.text) == (7001, "second")


_PROTECTED = Credentials(password=Value("a-long-password"))
_SEEMS_PROTECTED = deployment("db", "bitnami/redis:7", env=env(REDIS_PASSWORD="a-long-password"))


@pytest.mark.parametrize(
    ("workload", "account", "expected"),
    [
        (_SEEMS_PROTECTED, Credentials(), [("warning", "db")]),
        (_OWN_IMAGE, Credentials(), [("warning", "db")]),
        (_SEEMS_PROTECTED, _PROTECTED, []),
        (deployment("db", "redis:7"), _PROTECTED, [("PASS", "db")]),
        (deployment("db", "redis:7"), Credentials(), []),  # step 1 has reported it
        (_OWN_IMAGE, None, []),
    ],
)
def test_a_server_is_open_if_it_accepts_a_write_without_a_password(workload, account, expected):
    inventory = _saved(inventory_of(workload, _SERVICE), _REDIS, AnsweringPort(7001, account))
    written = [seen(ops.LEDGER, workload, kind="redis", message="")]
    assert outcomes(judge_open_servers(written, inventory), "server-password-weak") == expected
    assert list(judge_open_servers([], inventory)) == []
