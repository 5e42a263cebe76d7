"""Tries each bucket of each object store without credentials: read an object, list, write."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from http import HTTPStatus

from sim.cluster.shared.consent import Consent
from sim.errors import SimError
from sim.history import Outcome
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server
from sim.servers.discovered.container import Container
from sim.servers.discovered.store import TopologySection
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.ledger import s3_server
from sim.stacks.effects import Effect
from sim.support.wording import listed
from sim.verify.cluster.deployed import Deployed
from sim.verify.cluster.recorder import Recorder, outcome_of
from sim.verify.cluster.server_access import login_to
from sim.verify.events.isolation import AnonymousAccess, BucketsMade, BucketTest
from sim.verify.observers.safeguards import why_skipped
from sim.verify.observers.servers.own_names import own_suffix

_BODY = b"written by sim verify\n"
_MAKES_BUCKET = re.compile(r"\bmc\s+mb\s+(?:-\S+\s+)*[\w-]+/([a-z0-9][a-z0-9.-]+)(?![^\s;&|])")


def own_name(consent: Consent | None, server: Server) -> str:
    """The name of the object that is written to each bucket, and of the bucket that is the control."""
    return f"sim-verify-probe-{own_suffix(consent, server.workload.namespace)}".removesuffix("-")


def object_stores(servers: Iterable[Server]) -> list[Server]:
    return [
        server for server in servers if server.store.section is TopologySection.OBJECT_STORE and not server.obstacle
    ]


def try_buckets(platform: Deployed, recorder: Recorder, consent: Consent | None) -> None:
    """Records what the buckets of each running object store allow without credentials."""
    running = {workload.id for workload in platform.running()}
    for server in object_stores(platform.real_servers()):
        if server.workload.id not in running:
            continue
        if consent is not None and (why := why_skipped(platform.view, server.workload)):
            recorder.leave_out(f"the buckets of {server.workload.id}", why)
            continue
        platform.cluster.permit(Effect.ADDS_TEST_DATA, server.workload.namespace)
        store = s3_server(login_to(platform, server))
        probe = _BucketProbe(platform, recorder, store, subject=str(server.workload.id), name=own_name(consent, server))
        probe.try_all()
    record_buckets_made(recorder, platform.inventory)


def record_buckets_made(recorder: Recorder, inventory: Inventory) -> None:
    """Records the buckets that Jobs create with ``mc mb``.

    Commands may hold passwords, so the history gets only what the checks need of them.
    """
    jobs = [workload for workload in inventory.workloads if workload.runs_to_completion]
    for workload in jobs:
        for container in workload.containers:
            if made := sorted(set(_MAKES_BUCKET.findall(_script(container)))):
                recorder.record(
                    BucketsMade(
                        target=str(workload.id), outcome=Outcome.OK, buckets=tuple(made), path=_command_path(container)
                    )
                )


@dataclass(slots=True)
class _BucketProbe:
    """Tries the buckets of one store. A new bucket of sim's is the control: it must refuse all three requests."""

    platform: Deployed
    recorder: Recorder
    store: S3Server
    subject: str
    name: str

    def try_all(self) -> None:
        buckets: Sequence[str] = ()
        try:
            buckets = sorted({self.name, *self.store.buckets()})
            self.store.make_bucket(self.name)
            for bucket in buckets:
                self._try_bucket(bucket)
        except SimError as error:
            self.platform.cluster.raise_if_stopped()
            message = f"{error.what} {error.evidence}"
            self.recorder.record(BucketTest(target=self.subject, outcome=Outcome.INDETERMINATE, message=message))
        finally:
            with self.platform.cluster.cleaning_up():
                self._clean_up(buckets)

    def _try_bucket(self, bucket: str) -> None:
        stored = self.store.put(bucket, self.name, _BODY)
        answers = {
            "read": self.store.anonymous_get(bucket, self.name).status,
            "list": self.store.anonymous_list(bucket).status,
            "write": self.store.anonymous_put(bucket, self.name, _BODY).status,
        }
        self.platform.cluster.raise_if_stopped()
        opened_by = _opened_by(bucket, self.platform.inventory)
        access = AnonymousAccess(bucket=bucket, control=bucket == self.name, statuses=answers, opened_by=opened_by)
        self.recorder.record(BucketTest(target=self.subject, outcome=outcome_of(stored.accepted), access=access))

    def _clean_up(self, buckets: Sequence[str]) -> None:
        """Removes sim's objects and its bucket, including what a run that was killed has left."""
        left = []
        for bucket in buckets:
            try:
                answer = self.store.delete(bucket, self.name, every_version=True)
                if not answer.accepted and answer.status != HTTPStatus.NOT_FOUND:
                    left.append(bucket)
                elif bucket == self.name and answer.accepted:
                    self.store.remove_bucket(bucket)
            except SimError:
                left.append(bucket)
        if left:
            self.platform.note(
                f"sim's object {self.name} may be left in these buckets of {self.subject}: {listed(left)}"
            )


def _opened_by(bucket: str, inventory: Inventory) -> tuple[str | int, ...]:
    """The workload and the field of the command that sets its policy, if the manifests have one."""
    sets_policy = re.compile(rf"\b(?:anonymous|policy)\b[^\n]*/{re.escape(bucket)}(?![\w.-])")
    for workload in inventory.workloads:
        for container in workload.containers:
            if sets_policy.search(_script(container)):
                return (str(workload.id), *_command_path(container))
    return ()


def _script(container: Container) -> str:
    return " ".join(word.text or "" for word in container.words)


def _command_path(container: Container) -> tuple[str | int, ...]:
    return (*container.path, "args" if "args" in container.spec else "command")
