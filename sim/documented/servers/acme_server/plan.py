"""Pebble, Let's Encrypt's own small ACME server for tests, in the place of Let's Encrypt (section 3).

It issues certificates that last minutes, so that a scenario sees them renewed and expire.
"""

from __future__ import annotations

import json
from typing import Final

from sim.documented.servers.traefik.acme import ACME_SERVER, AUTHORITY_SECRET, DIRECTORY_PORT, NAMESPACE, certified_host
from sim.documented.topology.plan.draft import PlanDraft, pod_name, secret_name
from sim.servers.traefik.entry_points import HTTP_PORT
from sim.servers.traefik.entry_points import KIND as TRAEFIK
from sim.topology.model import Resources
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import OUTSIDE, operator_labels

VALID_S: Final = 120
"""Traefik renews such a certificate every minute. The rest is time for a late renewal."""

MANAGEMENT_PORT = 15000
CONFIGURATION = "/etc/pebble/config.json"
CERTIFICATE = "/etc/pebble/certificate.pem"
COMMAND = ("pebble", "-config", CONFIGURATION)
# Turn off Pebble's random delays and nonce errors, and make each renewal validate the host again.
ENVIRONMENT = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}


def plan_acme_server(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """None for a topology in which Traefik terminates no TLS."""
    ingress = draft.topology.ingress
    if TRAEFIK not in draft.topology.servers or ingress is None or not ingress.tls_termination:
        return ()
    requests, limits = draft.limits(Resources())
    certificate = secret_name(ACME_SERVER, "certificate")
    server = ServerSpec(
        name=ACME_SERVER,
        kind=ACME_SERVER,
        namespace=NAMESPACE,
        app=ACME_SERVER,
        hostname=pod_name(ACME_SERVER),
        address=draft.next_address(),
        aliases=draft.names(ACME_SERVER, NAMESPACE),
        image=draft.images[ACME_SERVER],
        command=COMMAND,
        replaces_entrypoint=True,
        environment=dict(ENVIRONMENT),
        files=(FileSpec(CONFIGURATION, configuration()), FileSpec(CERTIFICATE, f"${{{certificate}}}")),
        ports=(PortSpec("acme", DIRECTORY_PORT), PortSpec("management", MANAGEMENT_PORT)),
        requests=requests,
        limits=limits,
        section=ingress.section,
        start_cost_cpu_s=0.5,
        facts={
            "certified_host": certified_host(draft.environment),
            "tls_secret": certificate,
            "tls_authority_secret": AUTHORITY_SECRET,
        },
        labels=operator_labels(ACME_SERVER, OUTSIDE),
    )
    return (server,)


def configuration(http_port: int = HTTP_PORT, valid_s: int = VALID_S) -> str:
    """Pebble 2.6 reads the lifetime from ``certificateValidityPeriod``, later versions from the profile."""
    return json.dumps(
        {
            "pebble": {
                "listenAddress": f"0.0.0.0:{DIRECTORY_PORT}",
                "managementListenAddress": f"0.0.0.0:{MANAGEMENT_PORT}",
                "certificate": CERTIFICATE,
                "privateKey": CERTIFICATE,
                "httpPort": http_port,
                "certificateValidityPeriod": valid_s,
                "profiles": {"default": {"description": "for tests", "validityPeriod": valid_s}},
                "retryAfter": {"authz": 1, "order": 1},
            }
        },
        indent=2,
    )


PLANNERS = {"acme-server": plan_acme_server}
