"""The S3 client and the bucket set-up against a real server."""

from __future__ import annotations

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import docker
import pytest

from sim.documented.servers.object_store.setup import NONCURRENT_RULE, set_up_buckets
from sim.documented.servers.readiness import ready_probe
from sim.engine.images.ensure import ensure_images
from sim.errors import Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.object_store.client import S3Server
from tests.docker.deadlines import DEADLINE_S
from tests.docker.test_servers.conftest import container, image_of, server_spec
from tests.docker.test_servers.object_store_helpers import CONFIG, DOCUMENTED, MINIO, SEAWEEDFS


@pytest.fixture(scope="module", params=["documented", "stand-in"])
def store(engine: docker.DockerClient, request: pytest.FixtureRequest) -> Iterator[S3Server]:
    if request.param == "documented":
        image = image_of("object-store")
    else:
        image = ensure_images(["object-store"], say=print, named={"object-store": "seaweedfs:4.18"}, offline=True)[
            "object-store"
        ]
    minio = image.software == "minio"
    files = {} if minio else {"/etc/s3.json": json.dumps(CONFIG)}
    credentials = {"MINIO_ROOT_USER": "access", "MINIO_ROOT_PASSWORD": "secret-key"} if minio else {}
    command = (MINIO if minio else SEAWEEDFS).split()
    with container(engine, "object-store", command, files=files, image=image, environment=credentials) as running:
        probe = ready_probe(
            server_spec("object-store", access_key_secret="A", secret_key_secret="S"),
            lambda _port: running.endpoint(9000),
            {"A": "access", "S": "secret-key"},
        )
        running.wait_ready(probe, DEADLINE_S)
        # SeaweedFS creates a bucket's volume files at its first upload, and another worker may keep the disk busy.
        store = S3Server(
            "minio", lambda: running.endpoint(9000), access_key="access", secret_key="secret-key", timeout_s=DEADLINE_S
        )
        set_up_buckets(store, DOCUMENTED)
        yield store


def test_setting_up_twice_gives_the_documented_buckets(store: S3Server) -> None:
    """Buckets, versioning and rule are there, and a second run changes nothing."""
    set_up_buckets(store, DOCUMENTED)
    assert store.buckets() == ("products", "sav")
    assert store.versioning("products")
    assert store.lifecycle("sav") == {NONCURRENT_RULE: 30}


def test_setting_up_again_closes_a_bucket_opened_by_hand(store: S3Server) -> None:
    """A private bucket made public is private again afterwards, and was seen to be public before."""
    policy = store.policy("products").replace("products", "sav")
    store.put("sav", "ticket.txt", b"private")
    store.set_policy("sav", json.loads(policy))
    assert store.anonymous_get("sav", "ticket.txt").accepted
    set_up_buckets(store, DOCUMENTED)
    assert store.anonymous_get("sav", "ticket.txt").status == 403


def test_anonymous_may_read_an_object_of_a_public_bucket_and_nothing_else(store: S3Server) -> None:
    """GET yes; PUT, LIST, and GET of a private bucket are refused with AccessDenied."""
    store.put("products", "a/b.txt", b"body")
    store.put("sav", "a/b.txt", b"body")
    assert store.anonymous_get("products", "a/b.txt").body == b"body"
    for answer in (
        store.anonymous_put("products", "x", b"x"),
        store.anonymous_list("products"),
        store.anonymous_get("sav", "a/b.txt"),
        store.anonymous_put("sav", "x", b"x"),
    ):
        assert (answer.status, answer.code) == (403, "AccessDenied")


def test_every_put_keeps_the_version_before_it_until_all_are_removed(store: S3Server) -> None:
    """Two versions, newest first; a delete hides both; every_version leaves none."""
    first = store.put("products", "v.txt", b"one").version_id
    second = store.put("products", "v.txt", b"two").version_id
    assert store.versions("products", "v.txt") == (second, first)
    assert store.delete("products", "v.txt").accepted
    assert store.get("products", "v.txt").status == 404
    assert store.versions("products", "v.txt") == (second, first)
    store.delete("products", "v.txt", every_version=True)
    assert store.versions("products", "v.txt") == ()


def test_a_ledger_of_more_than_a_page_is_read_and_taken_away_whole(store: S3Server) -> None:
    """S3 lists and deletes a thousand at a time; what lies beside the prefix stays."""
    store.put("products", "ledger-beside", b"kept")
    ledger = store.ledger_store("products", "ledger/")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: ledger.write(f"e{number}"), range(1005)))
    store.put("products", "ledger/spoilt", b"not what it should hold")
    found = ledger.inventory()
    assert (len(found), [entry for entry, whole in found.items() if not whole]) == (1006, ["spoilt"])
    ledger.clear()
    assert store.versions("products", "ledger/e7") == ()
    assert store.keys("products", "ledger") == ("ledger-beside",)


def test_a_presigned_url_opens_one_object_until_it_expires(store: S3Server) -> None:
    """Fresh yes, tampered no, run out no."""
    store.put("sav", "signed.txt", b"body")
    assert store.presigned_get("sav", "signed.txt", 60).body == b"body"
    assert store.presigned_get("sav", "signed.txt", 60, tampered=True).code == "SignatureDoesNotMatch"
    assert store.presigned_get("sav", "signed.txt", -1).status == 403


def test_a_wrong_secret_is_refused_even_for_a_public_object(store: S3Server) -> None:
    """A bad signature is worse than none."""
    store.put("products", "w.txt", b"body")
    answer = store.wrong_key_get("products", "w.txt")
    assert (answer.status, answer.code) == (403, "SignatureDoesNotMatch")


def test_an_absent_key_and_an_absent_bucket_are_answers(store: S3Server, request: pytest.FixtureRequest) -> None:
    """404 with its S3 code, never an exception."""
    assert store.get("products", "nope").code == "NoSuchKey"
    assert store.get("no-such-bucket", "k").code == "NoSuchBucket"
    if request.node.callspec.params["store"] == "documented":  # SeaweedFS 4.18 creates it for its administrator
        assert store.put("no-such-bucket", "k", b"x").code == "NoSuchBucket"


def test_nobody_there_is_unreachable() -> None:
    """A closed port, and a console that the server does not have, are silence."""
    gone = S3Server("minio", lambda: Endpoint("127.0.0.1", 1), access_key="a", secret_key="secret-key")
    for ask in (gone.buckets, gone.console, lambda: gone.anonymous_get("sav", "k"), lambda: gone.get("sav", "k")):
        with pytest.raises(Unreachable):
            ask()
