"""Replacements for a cache or bucket that the platform does not have. They behave as if it were permanently down."""

from __future__ import annotations

from typing import NoReturn

from sim.services.contract.problem import Problem
from sim.services.framework.service import CacheGone


class AbsentCache:
    """Implements Cache (see ``service.py``); every call raises CacheGone."""

    def get(self, _key: str) -> NoReturn:
        raise CacheGone

    def set(self, _key: str, _value: bytes | str, _expires_s: int) -> NoReturn:
        raise CacheGone

    def delete(self, *_keys: str) -> NoReturn:
        raise CacheGone

    def add(self, _key: str, _value: bytes | str, _expires_s: int) -> NoReturn:
        raise CacheGone


class AbsentBucket:
    """Implements Bucket (see ``service.py``); stores nothing and refuses with 501."""

    name: str = ""

    def put(self, _key: str, _body: bytes, _content_type: str) -> NoReturn:
        raise _no_bucket()

    def get(self, _key: str) -> NoReturn:
        raise _no_bucket()

    def size_bytes(self, _key: str) -> NoReturn:
        raise _no_bucket()

    def delete(self, _key: str) -> NoReturn:
        raise _no_bucket()

    def public_url(self, _key: str) -> str:
        return ""

    def presigned_put(self, _key: str, _expires_s: int) -> NoReturn:
        raise _no_bucket()

    def presigned_get(self, _key: str, _expires_s: int) -> NoReturn:
        raise _no_bucket()


def _no_bucket() -> Problem:
    return Problem(501, "This platform gives the service no bucket to keep files in.")
