"""What applications keep in an S3 server. It has no sessions, and tells nothing of the requests that it rejects."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import islice
from typing import Any

from minio import Minio
from minio.error import S3Error

from sim.servers.discovered.container import text_of
from sim.servers.discovered.login import Login
from sim.servers.discovered.searching import Searching, is_transient_name
from sim.servers.discovered.usage import IdSearch, Location, LocationRole, SearchResult
from sim.servers.discovered.usage_access import Contents, PodAccess, Rejections, UsageAccess
from sim.servers.object_store.s3.s3_connection import mapped_errors, s3_client
from sim.servers.object_store.store import SCRATCH_BUCKET

_MAX_OBJECT_BYTES = 2**20
"""Of a larger object only the name is searched."""
_LISTING_BYTES = 512
_MAX_COUNTED_OBJECTS = 2000
_IDS_BY_ETAG: dict[tuple[str, str], set[str]] = {}
"""By the ids' prefix and an object's ETag. A search is repeated twice a second, and reads only what is new."""


@contextmanager
def _client(login: Login) -> Iterator[Minio]:
    with mapped_errors(login.server):
        yield s3_client(login.route(), text_of(login.account.user), text_of(login.account.password))


def _buckets(client: Minio) -> list[str]:
    return [bucket.name for bucket in client.list_buckets() if not bucket.name.startswith(SCRATCH_BUCKET)]


def _search(login: Login, search: IdSearch) -> SearchResult:
    searching = Searching(search, login.clock)
    named = {location.name.partition("/")[0] for location in search.only}
    with _client(login) as client:
        for bucket in _buckets(client):
            if bucket in named or not named:
                _search_bucket(searching, client, bucket)
    return searching.result()


def _search_bucket(searching: Searching, client: Minio, bucket: str) -> None:
    for listed in client.list_objects(bucket, recursive=True):
        if not searching.may_read(_LISTING_BYTES):
            return
        key = str(listed.object_name)
        location = _location_of(bucket, key)
        if searching.wants(location.name):
            searching.count(location, searching.search.ids_in(key.encode()) | _ids_in_body(searching, client, listed))


def _location_of(bucket: str, key: str) -> Location:
    """The bucket, since its folders may be dates or hashes. One for logs or temporary files is apart."""
    folder, separator, _ = key.partition("/")
    if separator and folder.isalpha() and is_transient_name(folder):
        return Location("bucket", f"{bucket}/{folder}", LocationRole.TRANSIENT)
    return Location("bucket", bucket, LocationRole.TRANSIENT if is_transient_name(bucket) else LocationRole.STORED)


def _ids_in_body(searching: Searching, client: Minio, listed: Any) -> set[str]:
    version = searching.search.prefix, listed.etag
    if version in _IDS_BY_ETAG:
        return _IDS_BY_ETAG[version]
    if not 0 < listed.size <= _MAX_OBJECT_BYTES or not searching.may_read(listed.size):
        return set()
    try:
        with closing(client.get_object(listed.bucket_name, listed.object_name)) as answer:
            ids = searching.search.ids_in(answer.read())
    except S3Error as error:
        if error.code != "NoSuchKey":
            searching.is_complete = False
        return set()
    if listed.etag:
        _IDS_BY_ETAG[version] = ids
    return ids


def _contents(pod: PodAccess) -> Contents:
    with _client(pod.login) as client:
        buckets = _buckets(client)
        objects = (listed for bucket in buckets for listed in client.list_objects(bucket, recursive=True))
        count = len(list(islice(objects, _MAX_COUNTED_OBJECTS)))
        lasting = (bucket for bucket in buckets if not is_transient_name(bucket))
        filled = tuple(f"bucket {bucket}" for bucket in lasting if next(client.list_objects(bucket), None))
    counts = {"bucket": len(buckets), "object": count}
    return Contents(counts=counts, is_complete=count < _MAX_COUNTED_OBJECTS, filled=filled)


USAGE = UsageAccess(
    contents=_contents,
    search=_search,
    rejections=lambda _pod: Rejections(may_be_more=True),
    rejection_text=r"InvalidAccessKeyId|SignatureDoesNotMatch",
)
