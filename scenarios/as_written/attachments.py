"""Gives a test bucket the policy that the documented setup Job gives the support attachments (C3)."""

from __future__ import annotations

from functools import partial

from sim.errors import RigError
from sim.scenario import Capability, ScenarioContext
from sim.servers.object_store.policies import allowing
from sim.support.waiting import poll
from sim.topology.requirements import bucket as bucket_with

from .checks.damage import DocumentForm, Symptom
from .trials import demonstration, record_trial

DOWNLOAD_ACTIONS = ("s3:GetBucketLocation", "s3:ListBucket", "s3:GetObject")
"""What ``mc anonymous set download`` allows."""
_KEY = "ticket-1/invoice.pdf"
_IN_FORCE_S = 10.0
_EXPOSED = Symptom("exposed", "anonymous requests succeeded", healthy="403", damaged="200")


def _read_anonymously(context: ScenarioContext) -> None:
    store = context.servers.object_store()
    access = context.servers.store_access()
    bucket = f"sim-attachments-{context.rng.getrandbits(32):08x}"

    def statuses() -> dict[str, str]:
        return {
            "download of an attachment": str(store.anonymous_get(bucket, _KEY).status),
            "list of all attachments": str(store.anonymous_list(bucket).status),
        }

    with context.undoing(f"the bucket {bucket} is removed", partial(access.remove_bucket, bucket)):
        access.make_bucket(bucket)
        with context.undoing(f"the bucket {bucket} is emptied", partial(store.clear, bucket, "")):
            upload = store.put(bucket, _KEY, b"a customer's invoice")
            if not upload.accepted:
                raise RigError(f"{store.name} rejected a test object.", evidence=f"{upload.status} {upload.code}")
            record_trial(context, _EXPOSED, DocumentForm.CORRECTED, statuses())
            access.set_policy(bucket, allowing(["*"], DOWNLOAD_ACTIONS, bucket))
            outcomes = poll(
                statuses, context.clock, deadline_s=_IN_FORCE_S, satisfied=lambda seen: "403" not in seen.values()
            )
            record_trial(context, _EXPOSED, DocumentForm.AS_WRITTEN, outcomes)


SCENARIO = demonstration(
    "private-attachments",
    "C3",
    _EXPOSED,
    claim="With the policy of the documented setup Job, anonymous clients cannot read or list support attachments.",
    section="7",
    needs=("object-store",),
    run=_read_anonymously,
    requires=(bucket_with("private"),),
    capabilities=(Capability.PLANNED_SERVERS,),
)
