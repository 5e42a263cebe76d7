"""Reads objects in parallel and deletes them in batches.

A durability drill of an hour stores tens of thousands of objects: one request after the other would take minutes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from typing import Any

from minio import Minio
from minio.deleteobjects import DeleteObject
from minio.error import S3Error

from sim.errors import Refused

READERS = 6
_AT_ONCE = 200
"""The most object bodies held in memory at a time."""


def bodies(client: Minio, bucket: str, prefix: str) -> Iterator[tuple[str, bytes]]:
    """(key, body) of each object, fetched in parallel over the client's connection pool.

    The body is empty when the store lists an object but refuses to return it.
    """

    def body(key: str) -> tuple[str, bytes]:
        try:
            answer = client.get_object(bucket, key)
        except S3Error as error:
            if error.code == "XMinioServerNotInitialized":  # which says nothing about the object
                raise
            return key, b""
        try:
            return key, answer.read()
        finally:
            answer.close()
            answer.release_conn()

    keys = (str(found.object_name) for found in client.list_objects(bucket, prefix=prefix, recursive=True))
    with ThreadPoolExecutor(READERS, thread_name_prefix="objects") as pool:
        while some := tuple(islice(keys, _AT_ONCE)):
            yield from pool.map(body, some)


def take_away(client: Minio, bucket: str, versions: Iterable[Any]) -> int:
    """Delete the listed versions and delete markers, 1000 per request; returns how many there were.

    Raises Refused with the first that the store did not delete.
    """
    asked = [DeleteObject(str(one.object_name), one.version_id) for one in versions]
    for error in client.remove_objects(bucket, asked):
        what = f"{bucket}/{error.name} was not deleted ({error.code})."
        raise Refused(what, str(error.code), evidence=str(error.message))
    return len(asked)
