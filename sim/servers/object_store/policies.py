"""The documented bucket policies, and a parser for what any policy document grants to whom. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

NONCURRENT_RULE = "expire-noncurrent-versions"
"""The life-cycle rule of every bucket."""
EXPIRY_RULE = "expire-objects"
"""The life-cycle rule of a bucket for backups."""

_VERSION = "2012-10-17"


def own_bucket(bucket: str) -> dict[str, Any]:
    """A policy for a service: all operations on objects in its own bucket, no changes to the bucket itself."""
    of_bucket = ("s3:GetBucketLocation", "s3:ListBucket", "s3:ListBucketVersions", "s3:ListBucketMultipartUploads")
    of_objects = (
        *(f"s3:{verb}Object{part}" for verb in ("Get", "Put", "Delete") for part in ("", "Tagging")),
        *(f"s3:{verb}ObjectVersion" for verb in ("Get", "Delete")),
        "s3:AbortMultipartUpload",
        "s3:ListMultipartUploadParts",
    )
    return {
        "Version": _VERSION,
        "Statement": [
            {"Effect": "Allow", "Action": [*of_bucket], "Resource": [f"arn:aws:s3:::{bucket}"]},
            {"Effect": "Allow", "Action": [*of_objects], "Resource": [f"arn:aws:s3:::{bucket}/*"]},
        ],
    }


def without_deletion(bucket: str) -> dict[str, Any]:
    """As :func:`own_bucket`, for a writer of backups: only the life-cycle rule deletes them."""
    policy = own_bucket(bucket)
    for statement in policy["Statement"]:
        statement["Action"] = [action for action in statement["Action"] if not action.startswith("s3:Delete")]
    return policy


def allowing(principals: Iterable[str], actions: Iterable[str], bucket: str) -> dict[str, Any]:
    """A bucket policy that allows ``principals`` (``*``: anyone) ``actions`` on the bucket and its objects."""
    return {
        "Version": _VERSION,
        "Statement": [
            {
                "Effect": "Allow",
                "Principal": _principal(*principals),
                "Action": [*actions],
                "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"],
            }
        ],
    }


def public_read(bucket: str) -> dict[str, Any]:
    """Anyone may read an object whose key they know; nobody may list or write."""
    return {
        "Version": _VERSION,
        "Statement": [
            {
                "Sid": "PublicRead",
                "Effect": "Allow",
                "Principal": _principal("*"),
                "Action": ["s3:GetObject"],
                "Resource": [f"arn:aws:s3:::{bucket}/*"],
            }
        ],
    }


def _principal(*names: str) -> str | dict[str, list[str]]:
    """Anyone is written in the short form, the only one that SeaweedFS 4.18 parses."""
    return "*" if names == ("*",) else {"AWS": [*names]}


def allowances(document: Mapping[str, Any]) -> frozenset[tuple[str, str, str]]:
    """(principal, action, resource) of every Allow statement, whether the document uses single values or lists."""
    found: set[tuple[str, str, str]] = set()
    for statement in document.get("Statement", ()):
        if statement.get("Effect") == "Allow":
            principals = _principals(statement.get("Principal"))
            actions, resources = _listed(statement.get("Action")), _listed(statement.get("Resource"))
            found |= {(p, a, r) for p in principals for a in actions for r in resources}
    return frozenset(found)


def grantees(document: Mapping[str, Any], nobody: str = "") -> Mapping[str, set[str]]:
    """Principal → allowed actions. A user is given by its bare name, a missing principal as ``nobody``."""
    found: dict[str, set[str]] = {}
    for principal, action, _ in allowances(document):
        name = principal.rpartition("user/")[2] or nobody
        found.setdefault(name, set()).add(action)
    return found


def _principals(value: Any) -> tuple[str, ...]:
    if value is None:
        return ("",)
    return _listed(value.get("AWS")) if isinstance(value, Mapping) else _listed(value)


def _listed(value: Any) -> tuple[str, ...]:
    return (value,) if isinstance(value, str) else tuple(value or ())
