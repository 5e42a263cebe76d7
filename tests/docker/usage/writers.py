"""Clients on the developer's machine that write without pause, and the model of which writes must still be there."""

import itertools
import threading
import time
from contextlib import closing, suppress
from dataclasses import dataclass, field

import pymongo
import pymysql
import redis
import requests

from sim.clock import SystemClock
from sim.support.waiting import wait_until
from tests.docker.programs.client_manifests import _object, _served, _server

PASSWORD = "fake-seeded-password"
_TIMEOUT_S = 3
_PAUSE_S = 0.1
"""Eight clients at their full speed would leave the cluster no core."""
_ERRORS = (OSError, pymysql.Error, redis.RedisError, pymongo.errors.PyMongoError)
_SCHEMA = "CREATE TABLE on_disk (id int PRIMARY KEY); CREATE TABLE in_memory (id int PRIMARY KEY) ENGINE = MEMORY;"
ONLY_IN_MEMORY = ("MEMORY table", "Redis without persistence")


def objects(*, uploads_version=0, notes_version=0, store_policy="OrderedReady"):
    """The arguments are the edits."""

    def container(image, port, **variables):
        environment = [{"name": name, "value": str(text)} for name, text in variables.items()]
        probe = {"tcpSocket": {"port": port}, "periodSeconds": 1}
        return {"name": "main", "image": image, "env": environment, "readinessProbe": probe}

    def files_pod(folder, volume, **variables):
        mounts = [{"name": "code", "mountPath": "/code"}, {"name": "files", "mountPath": folder}]
        program = {"command": ["python3", "/code/program.py"], "volumeMounts": mounts}
        chmod = {"name": "chmod", "image": "sim/service", "command": ["chmod", "777", folder], "volumeMounts": mounts}
        return {
            "securityContext": {"runAsUser": 0},
            "initContainers": [chmod],
            "containers": [container("sim/service", 8080, **variables) | program],
            "volumes": [{"name": "code", "configMap": {"name": "code"}}, {"name": "files", **volume}],
            "terminationGracePeriodSeconds": 1,
        }

    sql = container("mysql:8.0", 3306, MYSQL_ROOT_PASSWORD=PASSWORD, MYSQL_DATABASE="shop")
    mysql = _server("sql", 3306, "/var/lib/mysql", sql)
    pod = mysql[0]["spec"]["template"]["spec"]
    pod["containers"][0]["volumeMounts"] += [{"name": "schema", "mountPath": "/docker-entrypoint-initdb.d"}]
    pod["volumes"] = [{"name": "schema", "configMap": {"name": "schema"}}]
    durable = container("redis:7", 6379) | {"args": ["--appendonly", "yes", "--appendfsync", "always"]}
    store = _server("store", 6379, "/data", durable)
    store[0]["spec"] |= {
        "podManagementPolicy": store_policy,
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
    }
    account = {"MONGO_INITDB_ROOT_USERNAME": "root", "MONGO_INITDB_ROOT_PASSWORD": PASSWORD}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    uploads = files_pod("/uploads", {"persistentVolumeClaim": {"claimName": "uploads"}}, V=uploads_version, START_S=2)
    notes = files_pod("/drafts", {"emptyDir": {}}, V=notes_version, NEEDS="uploads")
    return [
        _object("v1", "ConfigMap", "schema", data={"schema.sql": _SCHEMA}),
        _object("v1", "PersistentVolumeClaim", "uploads", spec=claim),
        *mysql,
        *store,
        *_served("Deployment", "cache", 6379, {"containers": [container("redis:7", 6379) | {"args": ["--save", ""]}]}),
        *_server("documents", 27017, "/data/db", container("mongo:7.0", 27017, **account)),
        *_served("Deployment", "uploads", 8080, uploads, strategy={"type": "Recreate"}),
        *_served("Deployment", "notes", 8080, notes),
    ]


class _Table:
    def __init__(self, port, name):
        timeouts = dict.fromkeys(("connect_timeout", "read_timeout", "write_timeout"), _TIMEOUT_S)
        login = {"user": "root", "password": PASSWORD, "database": "shop"}
        self._connection = pymysql.connect(host="127.0.0.1", port=port, autocommit=True, **login, **timeouts)
        self._name = name

    def write(self, number):
        self._connection.cursor().execute(f"INSERT INTO {self._name} VALUES ({number})")  # noqa: S608 - our own

    def read(self):
        cursor = self._connection.cursor()
        cursor.execute(f"SELECT id FROM {self._name}")  # noqa: S608 - our own
        return {number for (number,) in cursor}

    def close(self):
        with suppress(pymysql.Error):
            self._connection.close()


class _Keys:
    def __init__(self, port):
        self._client = redis.Redis(port=port, socket_timeout=_TIMEOUT_S, protocol=2, retry=None)
        self.close = self._client.close

    def write(self, number):
        self._client.set(str(number), 1)

    def read(self):
        return set(map(int, self._client.keys()))


class _Documents:
    def __init__(self, port):
        timeouts = dict.fromkeys(("serverSelectionTimeoutMS", "socketTimeoutMS", "connectTimeoutMS"), _TIMEOUT_S * 1000)
        login = {"username": "root", "password": PASSWORD}
        client = pymongo.MongoClient("127.0.0.1", port, directConnection=True, journal=True, **login, **timeouts)
        self._collection, self.close = client.shop.orders, client.close

    def write(self, number):
        self._collection.insert_one({"_id": number})

    def read(self):
        return set(self._collection.distinct("_id"))


class _Files:
    def __init__(self, port, folder):
        self._url = f"http://127.0.0.1:{port}/{folder}"
        self._session = requests.Session()
        self._session.trust_env = False
        self.close = self._session.close

    def write(self, number):
        self._session.post(f"{self._url}/{number}", timeout=_TIMEOUT_S).raise_for_status()

    def read(self):
        answer = self._session.get(self._url, timeout=30)
        answer.raise_for_status()
        return set(map(int, answer.text.split()))


_PLACES = {
    "InnoDB table": lambda ports: _Table(ports["sql"], "on_disk"),
    "MEMORY table": lambda ports: _Table(ports["sql"], "in_memory"),
    "Redis on a PVC": lambda ports: _Keys(ports["store"]),
    "Redis without persistence": lambda ports: _Keys(ports["cache"]),
    "MongoDB": lambda ports: _Documents(ports["documents"]),
    "files on a PVC": lambda ports: _Files(ports["uploads"], "uploads"),
    "files on an emptyDir": lambda ports: _Files(ports["notes"], "drafts"),
    "files on no volume": lambda ports: _Files(ports["notes"], "notes"),
}


@dataclass(frozen=True)
class Write:
    place: str
    number: int
    sent_s: float
    acknowledged_s: float


@dataclass
class Writers:
    """``due`` is the model: the acknowledged writes that the stack must have."""

    ports: dict
    due: list = field(default_factory=list)
    acknowledged: int = 0
    _lock: threading.Lock = field(default_factory=threading.Lock)
    _is_done: threading.Event = field(default_factory=threading.Event)
    _threads: list = field(default_factory=list)

    def __enter__(self):
        self._threads = [threading.Thread(target=self._write, args=(place,), daemon=True) for place in _PLACES]
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._is_done.set()
        for thread in self._threads:
            thread.join()

    def _write(self, place):
        numbers = itertools.count()
        while not self._is_done.wait(4 * _PAUSE_S):
            with suppress(*_ERRORS), closing(_PLACES[place](self.ports)) as client:
                while not self._is_done.wait(_PAUSE_S):
                    number, sent_s = next(numbers), time.monotonic()
                    client.write(number)
                    with self._lock:
                        self.due.append(Write(place, number, sent_s, time.monotonic()))
                        self.acknowledged += 1

    def acknowledged_before(self, time_s):
        with self._lock:
            return [write for write in self.due if write.acknowledged_s < time_s]

    def return_to(self, earlier, places=tuple(_PLACES)):
        """Of the writes that were sent to these places so far, only the ``earlier`` ones are still due."""
        now_s = time.monotonic()
        self.await_writes()  # a write that was under way may be undone, too
        with self._lock:
            self.due = [*earlier, *(write for write in self.due if write.sent_s > now_s or write.place not in places)]

    def forget_between(self, first_s, last_s):
        """For the time in which tests may have had the stack."""
        with self._lock:
            self.due = [write for write in self.due if write.acknowledged_s < first_s or write.sent_s > last_s]

    def await_writes(self):
        """Returns once each place has acknowledged another one."""
        now_s = time.monotonic()

        def silent_places():
            with self._lock:
                return ", ".join(set(_PLACES) - {write.place for write in self.due if write.sent_s > now_s}) or None

        wait_until(silent_places, "Each place acknowledges a write", SystemClock(), deadline_s=120)

    def lost(self):
        """Counts them by place. Raises the client's error for a place that does not answer."""
        due, lost = self.acknowledged_before(time.monotonic()), {}
        for place, connect in _PLACES.items():
            with closing(connect(self.ports)) as client:
                if missing := {write.number for write in due if write.place == place} - client.read():
                    lost[place] = len(missing)
        return lost
