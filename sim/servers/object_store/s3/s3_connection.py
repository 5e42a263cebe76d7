"""Connections to an S3 server, and what the driver's errors mean."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import urllib3
from minio import Minio
from minio.error import InvalidResponseError, MinioAdminException, MinioException, S3Error, ServerError

from sim.errors import BadInput, Refused, Unreachable
from sim.servers.endpoint import Endpoint
from sim.servers.object_store.s3 import bulk

REGION = "us-east-1"
_CONNECT_TIMEOUT_S = 2.0
READ_TIMEOUT_S = 10.0


def s3_client(endpoint: Endpoint, access_key: str, secret_key: str, timeout_s: float = READ_TIMEOUT_S) -> Minio:
    return Minio(
        str(endpoint),
        access_key=access_key,
        secret_key=secret_key,
        secure=False,
        region=REGION,
        http_client=connection_pool(timeout_s),
    )


def connection_pool(timeout_s: float = READ_TIMEOUT_S) -> urllib3.PoolManager:
    timeout = urllib3.Timeout(connect=_CONNECT_TIMEOUT_S, read=timeout_s)
    return urllib3.PoolManager(timeout=timeout, retries=urllib3.Retry(0), maxsize=bulk.READERS)


@contextmanager
def mapped_errors(name: str) -> Iterator[None]:
    """Map the driver's errors: an S3 error code becomes Refused, no answer Unreachable."""
    try:
        yield
    except S3Error as error:
        code = str(error.code)
        raise Refused(f"{name} refused ({code}).", code, evidence=str(error.message)) from error
    except MinioAdminException as error:
        raise Refused(f"{name} refused administration.", "AdminRefused", evidence=str(error)[:300]) from error
    except ValueError as error:
        raise BadInput(f"{name} was not asked: {error}.") from error
    except (ServerError, InvalidResponseError) as error:
        raise Unreachable(f"{name} did not answer as S3 does.", evidence=str(error)) from error
    except (MinioException, urllib3.exceptions.HTTPError, OSError) as error:
        raise Unreachable(f"{name} gave no answer over S3.", evidence=str(error)) from error


def list_buckets(name: str, endpoint: Endpoint, access_key: str, secret_key: str) -> tuple[str, ...]:
    """A signed ListBuckets. Raises Refused or Unreachable."""
    with mapped_errors(name):
        return tuple(sorted(b.name for b in s3_client(endpoint, access_key, secret_key).list_buckets()))
