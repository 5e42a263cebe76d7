"""Vault, the backend of the External Secrets operator (section 10), or OpenBao in its place."""

from __future__ import annotations

from typing import Final

from sim.documented.servers.vault.entries import operator_secret, secrets_in
from sim.documented.topology.plan.draft import PlanDraft, pod_name
from sim.topology.plan.model import FileSpec, PortSpec, ServerSpec
from sim.topology.plan.pod_labels import operator_labels

KIND: Final = "vault"
NAMESPACE: Final = "vault"
"""Open: the document names none; Vault's own chart takes this one."""
# Without the parameter an uninitialised server would answer 501, never become ready, and so never be set up.
KEY_FILE: Final = "/vault/unseal.json"

DATA_PATH: Final = "/vault/file"
_CONFIGURATION: Final = "/etc/vault/server.hcl"
_USUAL_PORT: Final = 8200
_PROGRAMS: Final = {"openbao": "bao"}
_CLUSTER_PORT: Final = 8201
# performance_multiplier shortens the Raft election, which a single node also waits for.
_SETTINGS: Final = """\
storage "raft" {{
  path = "{data_path}"
  node_id = "{name}"
  performance_multiplier = "1"
}}
listener "tcp" {{
  address = "0.0.0.0:{port}"
  cluster_address = "127.0.0.1:{cluster_port}"
  tls_disable = true
}}
api_addr = "http://127.0.0.1:{port}"
cluster_addr = "https://127.0.0.1:{cluster_port}"
log_format = "json"
"""
# OpenBao enables audit devices only in its configuration, Vault only through its API.
_OWN_SETTINGS: Final = {
    "bao": 'audit "file" "stdout" {\n  options { file_path = "stdout" }\n}\n',
    "vault": "disable_mlock = true\n",
}


def plan_vault(draft: PlanDraft) -> tuple[ServerSpec, ...]:
    """None for a topology without it."""
    documented = draft.topology.security.vault
    if documented is None:
        return ()
    image, name, port = draft.images[KIND], documented.name, documented.port or _USUAL_PORT
    if image.software != KIND:
        draft.add_deviation(
            name,
            f"{image.software} {image.version} keeps the secrets in place of Vault, whose API it has",
            image.reason or "no Vault image is available",
            documented.section,
        )
    draft.add_deviation(
        name, "it unseals itself when it starts", "its key is stored in its container, not in a KMS", documented.section
    )
    program = _PROGRAMS.get(image.software, image.software)
    settings = _SETTINGS.format(data_path=DATA_PATH, name=name, port=port, cluster_port=_CLUSTER_PORT)
    settings += _OWN_SETTINGS.get(program, "")
    requests, limits = draft.limits(documented.resources)
    server = ServerSpec(
        name=name,
        kind=KIND,
        namespace=NAMESPACE,
        app=name,
        hostname=pod_name(name),
        address=draft.next_address(),
        aliases=draft.names(name, NAMESPACE),
        image=image,
        command=("sh", "-c", f"({unseal_script(port)}) & exec {program} server -config={_CONFIGURATION}"),
        replaces_entrypoint=True,
        environment={},
        files=(FileSpec(_CONFIGURATION, settings),),
        ports=(PortSpec("http", port),),
        requests=requests,
        limits=limits,
        section=documented.section,
        start_cost_cpu_s=0.8,
        facts={
            "program": program,
            "token_secret": operator_secret(name),
            **{f"{secret.lower()}_secret": secret for secret in secrets_in(draft.topology)},
        },
        labels=operator_labels(name, "secrets"),
    )
    return (server,)


def unseal_script(port: int) -> str:
    """Unseals a server that was initialised before, as soon as it listens."""
    call = f"busybox wget -q -O /dev/null --post-file={KEY_FILE} http://127.0.0.1:{port}/v1/sys/unseal"
    return f"test ! -e {KEY_FILE} || until {call}; do sleep 0.1; done"


PLANNERS = {"vault": plan_vault}
