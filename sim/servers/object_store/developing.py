"""A user's S3 server: its variables, and the reset of its buckets."""

from __future__ import annotations

from collections.abc import Sequence

from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.object_store.ledger import s3_server
from sim.servers.object_store.s3.s3_connection import REGION
from sim.servers.object_store.store import SCRATCH_BUCKET


def _variables(endpoint: Endpoint, account: Credentials) -> dict[str, str]:
    return {
        "AWS_ENDPOINT_URL": f"http://{endpoint}",
        "AWS_DEFAULT_REGION": REGION,
        "AWS_ACCESS_KEY_ID": text_of(account.user),
        "AWS_SECRET_ACCESS_KEY": text_of(account.password),
    }


class _Buckets(OwnData):
    kind = "objects"

    def record(self) -> None:
        self.fresh.objects = s3_server(self.client.login).contents()

    def differences(self) -> Sequence[str]:
        server = s3_server(self.client.login)
        changed = server.differences(self.recorded(self.fresh.objects))
        canaries = server.keys(SCRATCH_BUCKET, "") if f"{SCRATCH_BUCKET}/" in changed else ()
        return (*changed, *canaries)

    def restore(self) -> tuple[int, int]:
        server, buckets = s3_server(self.client.login), self.recorded(self.fresh.objects)
        for bucket in buckets.keys() - server.buckets():
            server.make_bucket(bucket)
        return server.restore(buckets)


DEVELOPING = Developing(variables=_variables, data=_Buckets)
