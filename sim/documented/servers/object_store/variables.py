"""The address and operator's key of the object store, for a program on this machine."""

from __future__ import annotations

from collections.abc import Mapping

from sim.topology.plan.model import LOOPBACK, ServerSpec


def variables(server: ServerSpec, ports: Mapping[str, int], secrets: Mapping[str, str]) -> Mapping[str, str]:
    facts = server.facts
    return {
        "AWS_ENDPOINT_URL": f"http://{LOOPBACK}:{ports['s3']}",
        "AWS_ACCESS_KEY_ID": secrets[facts["access_key_secret"]],
        "AWS_SECRET_ACCESS_KEY": secrets[facts["secret_key_secret"]],
        "AWS_DEFAULT_REGION": "us-east-1",
    }
