"""Section 7: the object store's buckets, their access policies, versioning and expiry."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import Any

from sim.checks import operations as ops
from sim.documented.checks import tables
from sim.documented.checks.facts import Fact, Inconclusive, ask, equals, every, exactly, observe_state, running
from sim.errors import Refused
from sim.scenario import Evidence, Scenario, ScenarioContext
from sim.servers.protocol import ObjectAnswer, ObjectStore

_SECTION = "7"
_FIRST, _SECOND = b"first version", b"second version"
# The status codes for "access denied". Others, such as a missing key or bucket, prove nothing about policies.
_DENIED = (401, 403)
_URL_LIFETIME_S = 60
_ANY_POLICY = ("public-read", "private")


def _scenario(
    name: str,
    claim: str,
    run: Callable[[ScenarioContext], None],
    judge: Callable[..., Any],
    *,
    product_claim: bool = False,
) -> Scenario:
    return Scenario(
        f"conformance/object-store-{name}",
        claim,
        _SECTION,
        ("object-store",),
        run,
        judge,
        product_claim=product_claim,
    )


def deleting_object(context: ScenarioContext, bucket: str, key: str) -> AbstractContextManager[None]:
    """A test object of that name is gone after the block, with all its versions."""
    delete = functools.partial(context.servers.object_store().delete, bucket, key, every_version=True)
    return context.undoing(f"the object {bucket}/{key} is deleted", delete)


@contextmanager
def _probe_object(context: ScenarioContext, store: ObjectStore, bucket: str) -> Iterator[str]:
    """A temporary test object, deleted afterwards with all its versions. Raises Refused when it cannot be written."""
    key = f"sim-probe/{context.rng.getrandbits(48):012x}.txt"
    with deleting_object(context, bucket, key):
        _granted(store.put(bucket, key, _FIRST), f"PUT {bucket}")
        yield key


def _granted(answer: ObjectAnswer, what: str) -> ObjectAnswer:
    if not answer.accepted:
        raise Refused(f"{what} with the owner's key was refused ({answer.status} {answer.code}).", answer.code)
    return answer


def _short(answer: ObjectAnswer) -> dict[str, Any]:
    """A response without its body, because reports must not show the content of buckets."""
    return {"status": answer.status, "code": answer.code, "probe_body": answer.body == _FIRST}


def _each_bucket(
    op: str, observe: Callable[[ScenarioContext, ObjectStore, str], Any], policies: tuple[str, ...] = _ANY_POLICY
) -> Callable[[ScenarioContext], None]:
    """Observe only buckets with the policies that the claim is about."""

    def run(context: ScenarioContext) -> None:
        store = context.servers.object_store()
        for bucket in context.topology.object_store.buckets:
            if bucket.policy in policies:
                ask(context, op, bucket.name, functools.partial(observe, context, store, bucket.name))

    return run


def _on_probe(
    do: Callable[[ObjectStore, str, str], ObjectAnswer],
) -> Callable[[ScenarioContext, ObjectStore, str], Any]:
    """Run ``do`` on an object that certainly exists: the owner reads it first."""

    def observe(context: ScenarioContext, store: ObjectStore, bucket: str) -> Any:
        with _probe_object(context, store, bucket) as key:
            _granted(store.get(bucket, key), f"GET {bucket}")
            return _short(do(store, bucket, key))

    return observe


def _of_policy(policies: tuple[str, ...]) -> Callable[[Evidence], Mapping[str, Any]]:
    return lambda e: {b.name: None for b in e.topology.object_store.buckets if b.policy in policies}


def _readable(observed: Any, _documented: Any) -> str:
    if observed["status"] in _DENIED:
        return f"reading was refused ({observed['status']} {observed['code']}), documented allowed"
    if observed["status"] != 200 or not observed["probe_body"]:
        return Inconclusive(f"answered {observed['status']} {observed['code']} without the test object")
    return ""


def _closed(observed: Any, _documented: Any) -> str:
    if 200 <= observed["status"] < 300:
        return f"allowed ({observed['status']}), documented forbidden"
    if observed["status"] not in _DENIED:
        return Inconclusive(f"answered {observed['status']} {observed['code']}, which does not mean access denied")
    return ""


def _policy_scenario(
    name: str,
    claim: str,
    observe: Callable[[ScenarioContext, ObjectStore, str], Any],
    policies: tuple[str, ...],
    holds: str,
) -> Scenario:
    op = ops.anonymous(name)
    problem = _readable if name == "public-read" else _closed
    fact = Fact(op, _SECTION, _of_policy(policies), problem, holds)
    return _scenario(name, claim, _each_bucket(op, observe, policies), fact)


def _buckets(context: ScenarioContext) -> None:
    store = context.servers.object_store()
    observe_state(context, store.name)
    ask(context, ops.BUCKETS, store.name, store.buckets)


def _documented_buckets(evidence: Evidence) -> tuple[list[str], str]:
    """The buckets that always exist, and the one that the first backup creates."""
    topology = evidence.topology
    return [b.name for b in topology.object_store.buckets], topology.backups.bucket if topology.backups else ""


def _buckets_problem(observed: Any, documented: Any) -> str:
    always, backups = documented
    return exactly("buckets")([name for name in observed if name != backups], always)


def _two_versions(context: ScenarioContext, store: ObjectStore, bucket: str) -> Any:
    with _probe_object(context, store, bucket) as key:
        _granted(store.put(bucket, key, _SECOND), f"PUT {bucket}")
        latest = _granted(store.get(bucket, key), f"GET {bucket}").body
        kept = store.versions(bucket, key)
        return {"enabled": store.versioning(bucket), "kept": len(kept), "latest_is_last": latest == _SECOND}


def _versioning_problem(observed: Any, documented: Any) -> str:
    wrong = (
        equals("versioning")(observed["enabled"], documented),
        equals("versions kept of two")(observed["kept"], 2 if documented else 1),
        "" if observed["latest_is_last"] else "the last version is not the one that is read",
    )
    return "; ".join(sentence for sentence in wrong if sentence)


def _lifecycle_problem(observed: Any, documented: Any) -> str:
    if not observed:
        return f"no lifecycle rule, documented expiry of replaced versions after {documented} days"
    return (
        "" if documented in observed.values() else f"replaced versions expire after {observed}, not {documented} days"
    )


def _presigned(context: ScenarioContext, store: ObjectStore, bucket: str) -> Any:
    with _probe_object(context, store, bucket) as key:
        return {
            "valid": _short(store.presigned_get(bucket, key, _URL_LIFETIME_S)),
            "tampered": _short(store.presigned_get(bucket, key, _URL_LIFETIME_S, tampered=True)),
            "expired": _short(store.presigned_get(bucket, key, -1)),
        }


def _presigned_problem(observed: Any, _documented: Any) -> str:
    valid = _readable(observed["valid"], None)
    if valid:
        return type(valid)(f"a valid pre-signed URL: {valid}")
    for how in ("tampered", "expired"):
        problem = _closed(observed[how], None)
        if problem:
            return type(problem)(f"a pre-signed URL that was {how}: {problem}")
    return ""


def _console(context: ScenarioContext) -> None:
    store = context.servers.object_store()
    ask(context, ops.CONSOLE, store.name, lambda: {"status": store.console().status})


SCENARIOS = (
    _scenario(
        "buckets",
        "The documented buckets exist, and no other.",
        _buckets,
        every(
            running(_SECTION, lambda e: tables.on_object_store(e, "running")),
            Fact(
                ops.BUCKETS,
                _SECTION,
                lambda e: tables.on_object_store(e, _documented_buckets(e)),
                _buckets_problem,
                "exactly the documented buckets",
            ),
        ),
    ),
    _policy_scenario(
        "public-read",
        "Anonymous clients can read an object in a bucket that is documented as public.",
        _on_probe(lambda store, bucket, key: store.anonymous_get(bucket, key)),
        ("public-read",),
        "public buckets can be read anonymously",
    ),
    _policy_scenario(
        "private-closed",
        "Anonymous clients cannot read an object in a private bucket (C3).",
        _on_probe(lambda store, bucket, key: store.anonymous_get(bucket, key)),
        ("private",),
        "private buckets refuse anonymous reads",
    ),
    _policy_scenario(
        "no-anonymous-write",
        "Anonymous clients cannot write to any bucket, the public ones included.",
        _on_probe(lambda store, bucket, key: store.anonymous_put(bucket, key, _SECOND)),
        _ANY_POLICY,
        "every bucket refuses anonymous writes",
    ),
    _policy_scenario(
        "no-anonymous-list",
        "Anonymous clients cannot list any bucket: public read access covers only objects whose name is known.",
        _on_probe(lambda store, bucket, _key: store.anonymous_list(bucket)),
        _ANY_POLICY,
        "every bucket refuses anonymous listing",
    ),
    _scenario(
        "versioning",
        "A replaced object's earlier version is kept.",
        _each_bucket(ops.VERSIONS, _two_versions),
        Fact(
            ops.VERSIONS,
            _SECTION,
            lambda e: {b.name: b.versioning for b in e.topology.object_store.buckets},
            _versioning_problem,
            "both versions of a replaced object are kept",
        ),
    ),
    _scenario(
        "lifecycle",
        "A lifecycle rule expires noncurrent versions after the configured time.",
        _each_bucket(ops.LIFECYCLE, lambda _context, store, bucket: store.lifecycle(bucket)),
        Fact(
            ops.LIFECYCLE,
            _SECTION,
            lambda e: {b.name: b.noncurrent_expiry_days for b in e.topology.object_store.buckets},
            _lifecycle_problem,
            "replaced versions expire by rule",
        ),
    ),
    _scenario(
        "presigned-urls",
        "A pre-signed URL gives access to its object, and is refused once altered or expired.",
        # In public buckets reading does not depend on the URL's signature.
        _each_bucket(ops.PRESIGNED, _presigned, ("private",)),
        Fact(
            ops.PRESIGNED,
            _SECTION,
            _of_policy(("private",)),
            _presigned_problem,
            "pre-signed URLs work, altered and expired ones do not",
        ),
    ),
    _scenario(
        "wrong-key",
        "A request signed with a wrong key is refused, even for a public object.",
        _each_bucket(ops.WRONG_KEY, _on_probe(lambda store, bucket, key: store.wrong_key_get(bucket, key))),
        Fact(ops.WRONG_KEY, _SECTION, _of_policy(_ANY_POLICY), _closed, "a wrong signature is refused"),
    ),
    _scenario(
        "console",
        "The product's own console answers on its documented port.",
        _console,
        Fact(
            ops.CONSOLE,
            _SECTION,
            lambda e: tables.on_object_store(e, 200),
            lambda observed, documented: equals("the console's status")(observed["status"], documented),
            "the console answers",
        ),
        product_claim=True,
    ),
)
