"""A user's S3 server: its variables, and the quick reset of its buckets."""

from __future__ import annotations

from collections.abc import Sequence

from sim.servers.discovered.container import text_of
from sim.servers.discovered.developing import Developing, OwnData
from sim.servers.discovered.login import Credentials
from sim.servers.endpoint import Endpoint
from sim.servers.object_store.ledger import s3_server
from sim.servers.object_store.s3.s3_connection import REGION

_MAX_BODIES_BYTES = 2 * 2**20
"""They are kept in memory. Any other object that a test changes comes back with the checkpoint."""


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
        self.fresh.objects = s3_server(self.client.login).contents(_MAX_BODIES_BYTES)

    def differences(self) -> Sequence[str]:
        return s3_server(self.client.login).differences(self.recorded(self.fresh.objects))

    def restore(self) -> tuple[int, int]:
        server, buckets = s3_server(self.client.login), self.recorded(self.fresh.objects)
        self.require_same_schema(buckets.keys() - server.buckets())
        return server.restore(buckets)

    def load_earlier_record(self) -> None:
        server = s3_server(self.client.login)
        for bucket in self.recorded(self.fresh.objects).keys() - server.buckets():
            server.make_bucket(bucket)
        self.restore()


DEVELOPING = Developing(variables=_variables, data=_Buckets)
