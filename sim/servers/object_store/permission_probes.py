"""S3 requests that test what a key, or an anonymous client, may do with a bucket, each harmless where it is allowed.

Why they are harmless: the policies and access lists sent are invalid, and the objects deleted do not exist.
"""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class S3Key:
    """An access key and its secret."""

    access: str
    secret: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class StoreAttempt:
    """``method`` on a bucket, or on an object in it when ``object`` is set; ``query`` is the sub-resource.

    ``action`` is its name in S3 policies. The rig creates the objects needed before the test and deletes them
    afterwards.
    """

    name: str
    action: str
    method: str
    object: str = ""
    query: str = ""
    body: bytes = b""


THERE, NOT_THERE, NEW = "there", "not there", "new"
"""The object that a request targets: one that exists, one that does not, or one that the request would create."""

READ = StoreAttempt("read an object", "s3:GetObject", "GET", THERE)
WRITE = StoreAttempt("write an object", "s3:PutObject", "PUT", NEW, body=b"sim-probe")
DELETE = StoreAttempt("delete an object", "s3:DeleteObject", "DELETE", NOT_THERE)
LIST = StoreAttempt("list its objects", "s3:ListBucket", "GET", query="list-type=2&max-keys=1")
LIST_VERSIONS = StoreAttempt("list its versions", "s3:ListBucketVersions", "GET", query="versions&max-keys=1")
READ_POLICY = StoreAttempt("read its policy", "s3:GetBucketPolicy", "GET", query="policy")
WRITE_POLICY = StoreAttempt("change its policy", "s3:PutBucketPolicy", "PUT", query="policy", body=b"{")
READ_ACL = StoreAttempt("read its access list", "s3:GetBucketAcl", "GET", query="acl")
WRITE_ACL = StoreAttempt("change its access list", "s3:PutBucketAcl", "PUT", query="acl", body=b"<none/>")
READ_OBJECT_ACL = StoreAttempt("read an object's access list", "s3:GetObjectAcl", "GET", THERE, "acl")
READ_TAGS = StoreAttempt("read an object's tags", "s3:GetObjectTagging", "GET", THERE, "tagging")
LIST_UPLOADS = StoreAttempt("list its unfinished uploads", "s3:ListBucketMultipartUploads", "GET", query="uploads")

PERMISSION_PROBES = (
    READ,
    WRITE,
    DELETE,
    LIST,
    LIST_VERSIONS,
    READ_POLICY,
    WRITE_POLICY,
    READ_ACL,
    WRITE_ACL,
    READ_OBJECT_ACL,
    READ_TAGS,
    LIST_UPLOADS,
)
OBJECTS = (READ, WRITE, DELETE, LIST, LIST_VERSIONS)
"""What a service does with the objects in its own bucket."""
