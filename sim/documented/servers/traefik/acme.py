"""Traefik as a client of the stack's ACME server, from which one more host of the platform gets its certificate.

The platform's own host keeps the certificate of the stack's authority, so that nothing else depends on the ACME server.
"""

from __future__ import annotations

from typing import Any, Final

from sim.documented.topology.plan.draft import PlanDraft, secret_name
from sim.servers.traefik.entry_points import PLAIN
from sim.topology.model import Environment
from sim.topology.plan.model import FileSpec

ACME_SERVER: Final = "acme-server"
"""Kind and name of the server, which only some stacks have."""
NAMESPACE: Final = "letsencrypt"
DIRECTORY_PORT: Final = 14000
AUTHORITY_SECRET: Final = secret_name(ACME_SERVER, "authority")
"""The authority of the ACME server's own TLS, which its clients have to trust."""

RESOLVER: Final = "acme"
_AUTHORITY_FILE = "/etc/traefik/acme-server.pem"
# In memory, so that a restarted Traefik opens a new account: the ACME server loses all accounts when it restarts.
STORAGE: Final = "/dev/shm/acme.json"  # noqa: S108 - the container's own


def certified_hosts(draft: PlanDraft) -> tuple[str, ...]:
    """The one host whose certificate comes by ACME, or none in a stack without an ACME server."""
    return (certified_host(draft.environment),) if draft.requested(ACME_SERVER) else ()


def certified_host(environment: Environment) -> str:
    return f"{RESOLVER}.{environment.ingress_host}"


def authority_file() -> FileSpec:
    return FileSpec(_AUTHORITY_FILE, f"${{{AUTHORITY_SECRET}}}")


def directory(draft: PlanDraft) -> str:
    """The URL of the ACME directory on the pod network."""
    return f"https://{draft.names(ACME_SERVER, NAMESPACE)[-1]}:{DIRECTORY_PORT}/dir"


def resolvers(draft: PlanDraft) -> dict[str, Any]:
    """Certificates of an hour or less are checked every minute, and renewed when 20 minutes are left."""
    return {
        RESOLVER: {
            "acme": {
                "caServer": directory(draft),
                "caCertificates": [_AUTHORITY_FILE],
                "storage": STORAGE,
                "keyType": "EC256",
                "certificatesDuration": 1,
                "httpChallenge": {"entryPoint": PLAIN},
            }
        }
    }
