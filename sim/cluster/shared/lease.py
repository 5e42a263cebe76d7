"""sim's hold on namespaces: a Lease in each, which keeps a second drill out and owns everything that sim makes there.

The first namespace's Lease also stores how to undo the faults. A guard pod does that when sim stops renewing it.
What neither can undo is ``open``: it stays in a Lease, and each later run applies it or prints it.
"""

from __future__ import annotations

import getpass
import json
import platform
import re
import secrets
import shlex
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import asdict
from datetime import UTC, datetime

from sim.clock import SystemClock
from sim.cluster.api import CONFLICT, JSON_PATCH, NOT_FOUND, KubernetesApi
from sim.cluster.drilled import Undo, apply_undo
from sim.cluster.probing.own_pods import ROLE, named
from sim.cluster.resources import LEASES, NAMESPACES, NODES, Object, Resource, name_of, namespace_of, uid_of
from sim.cluster.shared.consent import ALLOWED, LABEL, Consent, label_of
from sim.cluster.shared.gate import Gate
from sim.cluster.shared.limits import LEASE_NAME
from sim.cluster.shared.requests import GUARD_ROLE
from sim.errors import Refused, RigError, SimError
from sim.stacks.effects import NotAllowed
from sim.support.waiting import poll

NAME = LEASE_NAME
WATCHED, DUTIES = "sim.local/guarded", "sim.local/undo"
DURATION_S = 20
_NOBODY = ("", "guard")
"""The holders of a Lease whose run is known to have ended."""
_RENEW_S = 3.0
_REMOVED_S = 90.0
_WORKLOAD_PATH = re.compile(r"/apis/apps/v1/namespaces/(?P<namespace>[a-z0-9-]+)/[a-z]+/[a-z0-9][a-z0-9.-]*")


class Hold:
    """Safe to share between threads."""

    def __init__(self, api: KubernetesApi, gate: Gate, consent: Consent) -> None:
        self._gate = gate
        self._api = api
        self._consent = consent
        self._holder = f"{getpass.getuser()}@{platform.node()} {secrets.token_hex(3)}"
        self._leases: dict[str, Object] = {}
        self._undos: list[Undo] = []
        self._open: list[Object] = []
        self._beyond: list[str] = []
        self._lock = threading.Lock()

    def take(self, namespace: str, say: Callable[[str], None]) -> None:
        """Takes the namespace's Lease. Raises RigError while another drill has it."""
        if earlier := self._api.get(LEASES, namespace, NAME):
            self._open += _take_over(self._api, earlier, self._consent, say)
        try:
            self._leases[namespace] = self._new_lease(namespace, self._holder)
        except Refused as error:
            if error.code == CONFLICT:
                raise RigError(f"Another drill has just started in the namespace {namespace}.") from error
            raise
        self.renew()

    def _new_lease(self, namespace: str, holder: str) -> Object:
        spec = {"holderIdentity": holder, "leaseDurationSeconds": DURATION_S, "renewTime": _now()}
        metadata = named("lease", namespace, NAME) | {"annotations": {DUTIES: self._duties(namespace)}}
        return self._api.create(LEASES, {"metadata": metadata, "spec": spec})

    def create(self, resource: Resource, new: Object, owner: Object | None = None) -> Object:
        """An object without a namespace needs an ``owner`` of its own kind, or is deleted by its path."""
        owner = owner or self._leases.get(namespace_of(new))
        if owner is None:
            self._beyond.append(resource.path("", name_of(new)))
            self.renew()
            return self._api.create(resource, new)
        reference = {key: owner[key] for key in ("apiVersion", "kind")} | {"name": name_of(owner), "uid": uid_of(owner)}
        reference["blockOwnerDeletion"] = owner["kind"] == LEASES.kind  # so the next drill finds the names free
        return self._api.create(resource, new | {"metadata": new["metadata"] | {"ownerReferences": [reference]}})

    def remember(self, undo: Undo) -> None:
        self._undos.append(undo)
        self.renew()

    def forget(self, undo: Undo) -> None:
        with suppress(ValueError):
            self._undos.remove(undo)
        with suppress(SimError):  # the next renewal stores it
            self.renew()

    def add_leftover(self, leftover: Object) -> None:
        """Notes a leftover before a change on a server, which the guard cannot undo.

        ``what`` says what has to be done.
        """
        self._open.append(leftover)
        self.renew()

    def settle(self, leftover: Object) -> None:
        """The next renewal stores it."""
        with self._lock:
            self._open[:] = [other for other in self._open if other is not leftover]

    def leftovers(self) -> list[Object]:
        return list(self._open)

    def renew(self) -> None:
        """Renews the Leases. Raises SimError, also when a Lease is no longer ours."""
        with self._lock:
            for namespace in list(self._leases):
                patch = [
                    {"op": "test", "path": "/spec/holderIdentity", "value": self._holder},
                    {"op": "replace", "path": "/spec/renewTime", "value": _now()},
                    {
                        "op": "add",
                        "path": f"/metadata/annotations/{DUTIES.replace('/', '~1')}",
                        "value": self._duties(namespace),
                    },
                ]
                path = LEASES.path(namespace, NAME)
                self._api.request("PATCH", path, patch, headers={"Content-Type": JSON_PATCH}, timeout_s=DURATION_S / 2)

    def _duties(self, namespace: str) -> str:
        is_home = namespace == self._consent.home
        others = [*self._beyond, *(LEASES.path(lease, NAME) for lease in self._leases if lease != namespace)]
        duties = {"undo": list(map(asdict, self._undos)), "delete": others, "open": self.leftovers()}
        return json.dumps(
            (duties if is_home else {name: [] for name in duties})
            | {"namespace_uid": self._consent.namespaces[namespace]}
        )

    def keep(self, ended: threading.Event) -> None:
        clock = SystemClock()
        renewed_s = clock.now_s()
        while not ended.wait(_RENEW_S):
            try:
                self.renew()
                renewed_s = clock.now_s()
                for name in self._consent.namespaces:
                    if label_of(self._api.get(NAMESPACES, "", name)) != ALLOWED:
                        self._gate.stop(f"the namespace {name} has lost its label {LABEL}")
            except SimError as error:
                if clock.now_s() - renewed_s > DURATION_S / 2:
                    self._gate.stop(f"sim's Lease is lost: {error.evidence or error.what}")

    def release(self, say: Callable[[str], None]) -> None:
        """Says what could not be undone. Raises RigError where the Leases have to stay, for the guard to try again."""
        for undo in reversed(self._undos.copy()):
            try:
                apply_undo(self._api, undo)
                self._undos.remove(undo)
            except SimError as error:
                say(f"NOT UNDONE: see that {undo.what}. {error.what} {error.evidence}")
        for leftover in self._open:
            say(f"NOT UNDONE: see that {leftover['what']}. {leftover.get('why', '')}".strip())
        if self._undos:
            raise self._left_to_the_guard("Not every fault is undone.", "; ".join(undo.what for undo in self._undos))
        try:
            self._remove()
        except SimError as error:
            raise self._left_to_the_guard("sim's objects are not removed.", f"{error.what} {error.evidence}") from error
        if self._open and self._leases:
            say(f"The next run tries again. If you have done it by hand: {self._kubectl('delete lease')} {NAME}")

    def _remove(self) -> None:
        for path in self._beyond:
            with suppress(Refused):
                self._api.request("DELETE", path)
        with suppress(SimError):  # so that it has nothing that is done, should it stay
            self.renew()
        for lease in reversed(self._leases.values()):
            _delete(self._api, lease)
        if self._open and self._leases:
            self._beyond, self._leases = [], {self._consent.home: {}}
            self._new_lease(self._consent.home, "")

    def _left_to_the_guard(self, what: str, evidence: str) -> RigError:
        return RigError(
            f"{what} sim's guard takes over in {DURATION_S} s, and otherwise the next run.",
            evidence=evidence,
            next_step=f"{self._kubectl('get lease,deployments')} -l {ROLE}",
        )

    def _kubectl(self, command: str) -> str:
        return f"kubectl --context {shlex.quote(self._consent.context)} -n {self._consent.home} {command}"


@contextmanager
def holding(api: KubernetesApi, gate: Gate, consent: Consent, say: Callable[[str], None]) -> Iterator[Hold]:
    hold = Hold(api, gate, consent)
    ended = threading.Event()
    keeper = threading.Thread(target=hold.keep, args=(ended,), name="lease", daemon=True)
    keeper.start()
    try:
        for namespace in consent.namespaces:
            hold.take(namespace, say)
        yield hold
    finally:
        with gate.cleaning_up():
            ended.set()
            keeper.join(DURATION_S)
            hold.release(say)


def _take_over(api: KubernetesApi, lease: Object, consent: Consent, say: Callable[[str], None]) -> list[Object]:
    """Heals what a dead drill has left, if its guard has not. Returns what is still open."""
    namespace = namespace_of(lease)
    holder = lease["spec"].get("holderIdentity", "")
    if holder not in _NOBODY:
        _require_dead(api, lease, say)
    duties = duties_of(lease)
    if duties.get("namespace_uid") != consent.namespaces[namespace]:
        raise RigError(
            f"The Lease {namespace}/{NAME} was written in another cluster or namespace, so it heals nothing.",
            evidence=f"it names the uid {duties.get('namespace_uid')}, not {consent.namespaces[namespace]}",
            next_step=f"kubectl --context {consent.context} -n {namespace} delete lease {NAME}",
        )
    still_open = [duty for duty in reversed(leftovers_in(duties)) if not _heal(api, duty, consent, say)]
    for path in filter(GUARD_ROLE.fullmatch, duties.get("delete", ())):
        try:
            api.request("DELETE", path)
        except Refused as error:
            if error.code != NOT_FOUND:
                say(f"not deleted: {error.evidence}. Try: kubectl delete clusterrole {path.rpartition('/')[2]}")
    _delete(api, lease)
    return still_open[::-1]


def duties_of(lease: Object | None) -> Object:
    with suppress(ValueError, TypeError):
        return dict(json.loads((((lease or {}).get("metadata") or {}).get("annotations") or {}).get(DUTIES, "{}")))
    return {}


def leftovers_in(duties: Object) -> list[Object]:
    """What a run has not undone, oldest first. Those with a ``path`` are an :class:`Undo`."""
    return [*duties.get("open", ()), *duties.get("undo", ())]


def _heal(api: KubernetesApi, leftover: Object, consent: Consent, say: Callable[[str], None]) -> bool:
    """False, with the reason in ``leftover``, if it is still to be done."""
    if "path" not in leftover:
        leftover["why"] = "It is on a server, which only sim run --context logs in to for that."
    elif not is_within(leftover["path"], consent):
        leftover["why"] = "This run may not change it."
    else:
        try:
            if apply_undo(api, Undo(leftover["what"], leftover["path"], leftover["patch"])):
                say(f"healed: {leftover['what']}")
        except (Refused, NotAllowed) as error:
            leftover["why"] = f"{error.what} {error.evidence}"
        else:
            return True
    return False


def _require_dead(api: KubernetesApi, lease: Object, say: Callable[[str], None]) -> None:
    namespace = namespace_of(lease)
    holder = lease["spec"]["holderIdentity"]
    say(f"checking whether the drill of {holder} in {namespace} is still alive")
    if is_renewed(api, namespace, lease):
        raise RigError(
            f"{holder} is running a drill in the namespace {namespace}.", next_step="wait until it has ended"
        )


def is_renewed(api: KubernetesApi, namespace: str, seen: Object | None) -> bool:
    """Whether that namespace's Lease changes from the one that was ``seen``, within its duration."""

    def renewed_at(lease: Object | None) -> object:
        return (lease or {"spec": {}})["spec"].get("renewTime")

    before = renewed_at(seen)
    latest = poll(
        lambda: renewed_at(api.get(LEASES, namespace, NAME)),
        SystemClock(),
        deadline_s=DURATION_S,
        satisfied=lambda now: now != before,
        poll_s=1.0,
    )
    return latest not in {None, before}


def is_within(path: str, consent: Consent) -> bool:
    """Whoever may write a Lease must not be able to have another's account patch things elsewhere."""
    if found := _WORKLOAD_PATH.fullmatch(path):
        return found["namespace"] in consent.namespaces
    return path in {NODES.path("", node) for node in consent.nodes}


def _delete(api: KubernetesApi, lease: Object) -> None:
    """Deletes the Lease with all that it owns, which is gone when this returns."""
    namespace = namespace_of(lease)
    try:
        api.delete(
            LEASES, namespace, NAME, {"propagationPolicy": "Foreground", "preconditions": {"uid": uid_of(lease)}}
        )
    except Refused as error:
        if error.code != CONFLICT:  # another's by now
            raise

    def is_gone() -> bool:
        found = api.get(LEASES, namespace, NAME)
        return found is None or uid_of(found) != uid_of(lease)

    if not poll(is_gone, SystemClock(), deadline_s=_REMOVED_S, poll_s=0.5):
        raise RigError(f"sim's objects in the namespace {namespace} are still being deleted.")


def _now() -> str:
    return f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%fZ}"
