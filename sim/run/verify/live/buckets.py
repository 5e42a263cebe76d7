"""Tries each bucket of each object store without credentials: read an object, list, write."""

from __future__ import annotations

from sim.checks.verify.live import operations as ops
from sim.errors import SimError
from sim.history import Outcome
from sim.run.verify.live.deployed import Deployed
from sim.run.verify.live.recording import Recorder, outcome_of
from sim.run.verify.live.stores import login_to
from sim.servers.object_store.client import S3Server
from sim.servers.object_store.ledger import s3_server
from sim.servers.object_store.store import SCRATCH_BUCKET
from sim.servers.store import Section

_KEY, _BODY = "sim-verify-probe", b"written by sim verify\n"


def try_buckets(platform: Deployed, recorder: Recorder) -> None:
    """A new bucket of sim's is the control: it must refuse all three."""
    running = {each.id for each in platform.running()}
    for server in platform.real_servers():
        if server.store.section is Section.OBJECT_STORE and not server.obstacle and server.workload.id in running:
            store, subject = s3_server(login_to(platform, server)), str(server.workload.id)
            try:
                store.make_bucket(SCRATCH_BUCKET)
                for bucket in store.buckets():
                    _try_bucket(recorder, subject, store, bucket)
            except SimError as error:
                recorder.record(ops.BUCKET, subject, Outcome.INDETERMINATE, message=f"{error.what} {error.evidence}")


def _try_bucket(recorder: Recorder, subject: str, store: S3Server, bucket: str) -> None:
    stored = store.put(bucket, _KEY, _BODY)
    answers = {
        "read": store.anonymous_get(bucket, _KEY).status,
        "list": store.anonymous_list(bucket).status,
        "write": store.anonymous_put(bucket, _KEY, _BODY).status,
    }
    store.delete(bucket, _KEY, every_version=True)
    outcome = outcome_of(stored.accepted)
    recorder.record(ops.BUCKET, subject, outcome, bucket=bucket, control=bucket == SCRATCH_BUCKET, statuses=answers)
