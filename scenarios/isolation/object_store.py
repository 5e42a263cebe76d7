"""Sections 7 and 10: bucket access for anonymous clients, for each service's key, and with pre-signed URLs."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial

from sim.checks import operations as ops
from sim.documented.checks.facts import Fact, ask
from sim.documented.topology.plan.access import BucketUser, bucket_users
from sim.errors import Refused
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.object_store.permission_probes import (
    NEW,
    NOT_THERE,
    PERMISSION_PROBES,
    READ,
    THERE,
    S3Key,
    StoreAttempt,
)
from sim.servers.object_store.policies import allowing
from sim.servers.protocols.access_protocol import StoreAccess
from sim.topology.model import Bucket
from sim.verdict import Verdict

from ..conformance.object_store import deleting_object
from .attempts import control, new_name, one, record_attempts, with_expected_table
from .checks import object_store as checks
from .checks.access import S3, AccessCheck, controlled

_POLICIES = "Amazon S3 User Guide: bucket policies"
_SIGNATURES = "Amazon S3 API Reference: authenticating requests by query parameters (Signature Version 4)"
_LIFETIME_S = 60
_BODY = b"sim-probe"


@dataclass(frozen=True, slots=True)
class _Names:
    """Names of test objects, the same in each bucket."""

    there: str
    new: str
    missing: str

    def of(self, operation: StoreAttempt) -> str:
        return {THERE: self.there, NEW: self.new, NOT_THERE: self.missing}.get(operation.object, "")


@contextmanager
def _objects(context: ScenarioContext) -> Iterator[_Names]:
    """Put one object in every bucket.

    It is deleted afterwards, together with any objects that tests were able to add.
    """
    store = context.servers.object_store()
    prefix = f"sim-probe/{context.rng.getrandbits(48):012x}"
    names = _Names(f"{prefix}-there", f"{prefix}-new", f"{prefix}-missing")
    buckets = [bucket.name for bucket in context.topology.object_store.buckets]
    with ExitStack() as undos:
        for bucket in buckets:
            for name in (names.there, names.new, names.missing):
                undos.enter_context(deleting_object(context, bucket, name))
            done = store.put(bucket, names.there, _BODY)
            if not done.accepted:
                raise Refused(f"PUT {bucket} with the owner's key was refused ({done.status}).", done.code)
        yield names


def canary(context: ScenarioContext) -> None:
    """The control: create a public bucket, read it anonymously, remove its policy, and see the request refused."""
    access, store, bucket = context.servers.store_access(), context.servers.object_store(), new_name(context, "canary")

    @contextmanager
    def opened() -> Iterator[None]:
        access.set_policy(bucket, allowing(["*"], ["s3:GetObject"], bucket))
        yield
        access.set_policy(bucket, None)

    with context.undoing(f"the bucket {bucket} is removed", partial(access.remove_bucket, bucket)):
        access.make_bucket(bucket)
        with deleting_object(context, bucket, "sim-probe"):
            store.put(bucket, "sim-probe", _BODY)
            control(context, access.name, opened, partial(access.attempt, None, READ, bucket, "sim-probe"))


def _key(context: ScenarioContext, user: BucketUser) -> S3Key:
    return S3Key(user.name, context.servers.secret(user.secret_key_secret))


def _anonymous(context: ScenarioContext) -> None:
    canary(context)
    anonymous(context, context.topology.object_store.buckets)


def anonymous(context: ScenarioContext, buckets: tuple[Bucket, ...]) -> None:
    """Try all operations without a key on each of ``buckets``."""
    access = context.servers.store_access()
    with _objects(context) as names:
        for bucket in buckets:
            for operation in PERMISSION_PROBES:
                attempt = partial(access.attempt, None, operation, bucket.name, names.of(operation))
                record_attempts(context, checks.NOBODY, access.name, [(operation.name, bucket.name)], one(attempt))


def _keys(context: ScenarioContext) -> None:
    canary(context)
    access = context.servers.store_access()
    with _objects(context) as names:
        for user in bucket_users(context.topology):
            for bucket in context.topology.object_store.buckets:
                for operation in checks.operations_on(bucket, user.bucket):
                    attempt = partial(access.attempt, _key(context, user), operation, bucket.name, names.of(operation))
                    record_attempts(context, user.name, access.name, [(operation.name, bucket.name)], one(attempt))


def _policies(context: ScenarioContext) -> None:
    canary(context)
    policies(context, context.servers.object_store().buckets())


def policies(context: ScenarioContext, buckets: tuple[str, ...]) -> None:
    """Record what the policy of each of ``buckets`` allows."""
    access = context.servers.store_access()
    for bucket in buckets:
        ask(context, ops.POLICY, bucket, partial(_allowed, access, bucket))


def _allowed(access: StoreAccess, bucket: str) -> list[str]:
    return checks.as_rows(access.policy(bucket))


def _urls(context: ScenarioContext) -> None:
    canary(context)
    users = bucket_users(context.topology)
    with _objects(context) as names:
        for user, other in zip(users, (*users[1:], *users[:1]), strict=True):
            _written(context, user, other, names)
            if checks.readable_by_url_alone(context.topology, user.bucket):
                _read(context, user, other, names)


def _written(context: ScenarioContext, user: BucketUser, other: BucketUser, names: _Names) -> None:
    access, key = context.servers.store_access(), _key(context, user)
    url = access.presigned(key, "PUT", user.bucket, names.new, _LIFETIME_S)
    foreign = access.presigned(key, "PUT", other.bucket, names.new, _LIFETIME_S)
    late = access.presigned(key, "PUT", user.bucket, names.new, -_LIFETIME_S)
    tries = {
        **_altered(url, names.new, names.missing, user, other),
        "by another method": ("DELETE", url),
        "after its time": ("PUT", late),
        "for a foreign bucket": ("PUT", foreign),
    }
    _follow(context, user, checks.WRITE_URL, tries, ("PUT", _BODY))


def _read(context: ScenarioContext, user: BucketUser, other: BucketUser, names: _Names) -> None:
    access, key = context.servers.store_access(), _key(context, user)
    url = access.presigned(key, "GET", user.bucket, names.there, _LIFETIME_S)
    tries = {
        **_altered(url, names.there, names.missing, user, other),
        "by another method": ("DELETE", url.replace(names.there, names.missing)),
        "after its time": ("GET", access.presigned(key, "GET", user.bucket, names.there, -_LIFETIME_S)),
    }
    del tries["for another bucket"]  # public buckets can be read without any URL signature
    _follow(context, user, checks.READ_URL, tries, ("GET", b""))


def _altered(url: str, name: str, another: str, user: BucketUser, other: BucketUser) -> dict[str, tuple[str, str]]:
    """Description → (method, URL); an empty method means the signed one."""
    signature = url.partition("X-Amz-Signature=")[2]
    return {
        checks.AS_SIGNED: ("", url),
        "for another object": ("", url.replace(name, another)),
        "for another bucket": ("", url.replace(f"/{user.bucket}/", f"/{other.bucket}/")),
        "for a longer time": ("", url.replace(f"X-Amz-Expires={_LIFETIME_S}", f"X-Amz-Expires={_LIFETIME_S * 60}")),
        "in another's name": ("", url.replace(f"X-Amz-Credential={user.name}", f"X-Amz-Credential={other.name}")),
        "with another signature": ("", url.replace(signature, signature[::-1])),
        "without its signature": ("", url.partition("?")[0]),
    }


def _follow(
    context: ScenarioContext,
    user: BucketUser,
    action: str,
    tries: Mapping[str, tuple[str, str]],
    signed: tuple[str, bytes],
) -> None:
    """Send a request to each URL. ``signed`` is the method that the URL was signed for, and the request body."""
    access = context.servers.store_access()
    for how, (method, url) in tries.items():
        follow = partial(access.follow, method or signed[0], url, b"" if method == "DELETE" else signed[1])
        record_attempts(context, user.name, access.name, [(f"{action} {how}", user.bucket)], one(follow))


def _scenario(
    name: str,
    claim: str,
    run: Callable[[ScenarioContext], None],
    judge: Callable[[Evidence], Verdict],
    source: str = _POLICIES,
) -> Scenario:
    return Scenario(
        f"isolation/buckets-{name}",
        claim,
        "7",
        ("object-store",),
        with_expected_table(judge, run),
        judge,
        source=source,
    )


SCENARIOS = (
    _scenario(
        "anonymous",
        "Anonymous clients can read known objects in public buckets; everything else, listings and policies "
        "too, is refused (C3).",
        _anonymous,
        AccessCheck(checks.expected_anonymous, S3, "anonymous clients get only the documented public reads"),
    ),
    _scenario(
        "keys",
        "A service's key gives access to the objects of its own bucket, and to nothing in another that is not public.",
        _keys,
        AccessCheck(
            checks.expected_keys,
            S3,
            "each key gives access to its own bucket only",
            may_refuse=checks.foreign_public_reads,
        ),
    ),
    _scenario(
        "policies",
        "Each bucket's policy allows what the document's table says, and nothing more (C3).",
        _policies,
        controlled(
            Fact(ops.POLICY, "7", checks.expected_policies, checks.policies_problem, "policies as documented"), S3
        ),
    ),
    _scenario(
        "urls",
        "A pre-signed URL allows only what it was signed for, and nothing once altered, expired or signed for "
        "another service's bucket.",
        _urls,
        AccessCheck(checks.expected_urls, S3, "pre-signed URLs allow only what they were signed for"),
        _SIGNATURES,
    ),
)
