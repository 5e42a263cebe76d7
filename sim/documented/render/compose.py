"""Renders a plan as a Compose project: the same images, commands, files, names, limits, probes and set-up.

Secrets stay ``${NAME}`` and come from ``.env``, which is generated beside the project and never committed. Inline
``configs`` need Compose 2.23.1 or later.
"""

from __future__ import annotations

import ipaddress
import os
import re
import shlex
from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import Any

from sim.documented.render.compose_setup import SetupService, setup_services
from sim.documented.render.yaml_text import yaml_text
from sim.documented.topology.plan.compose_labels import ENVIRONMENT_LABEL, IMAGE_LABEL, image_label
from sim.documented.topology.plan.replicas import pods_of
from sim.services.contract.environment import BUCKET_URLS
from sim.support.open_files import OPEN_FILES
from sim.topology.model import Topology
from sim.topology.plan.model import PLACEHOLDER, SHARED_VOLUME, FileSpec, Plan, ServerSpec
from sim.topology.programs import programs

HEADER = """\
# Rendered from the topology by `sim render compose`; edit the topology, not this file.
# Secrets come from .env beside it (generated, never committed). Needs Compose 2.23.1 or later.
# NetworkPolicies are not enforced here: every container reaches every other. `sim up` enforces them.
"""
# Compose prints this after "required variable NAME is missing a value:". Without it, Compose would use an empty
# password.
_MISSING = "run sim render compose"
_SUBNETS = ipaddress.ip_network("10.214.0.0/16")
_MOST_GRACE_S = 120.0
"""The longest stop grace period in Compose, because a host that shuts down waits that long for its containers.

The RabbitMQ cluster operator gives a week, but there is no operator here.
"""
_OF_A_MIGRATION = ("image", "build", "environment", "dns_search", "security_opt", "ulimits")
_MIGRATION_RETRIES = 5
# A variable, because a limit above the engine's own can keep a container from starting.
_OPEN_FILES = f"${{OPEN_FILES:-{OPEN_FILES}}}"
_DOLLAR = re.compile(rf"{PLACEHOLDER.pattern}|\$")


def project_subnet(topology: Topology, environment: str) -> str:
    """The project's subnet: one per environment, so that projects can run side by side, and none of ``sim up``'s."""
    number = list(topology.environments).index(environment)
    return str(list(_SUBNETS.subnets(new_prefix=24))[number])


def render_compose(plan: Plan, topology: Topology, *, initialised: bool, folder: Path | None = None) -> str:
    """The project as YAML. ``initialised``: MySQL images contain a data directory; else each server creates its own.

    Folders to build from are relative to ``folder``, where the project will be.

    The project has no log agent, which would need the ids of Compose's containers: use ``docker compose logs``.
    """
    plan = replace(plan, servers=tuple(server for server in plan.servers if not server.container_logs))
    configs: dict[str, Any] = {}
    setups = setup_services(plan, topology)
    services = {server.name: _service(server, configs, initialised=initialised) for server in plan.servers}
    for server in plan.servers:
        _arrange(server, services[server.name], plan, [setup.name for setup in setups])
    services |= {setup.name: _setup(setup, configs) for setup in setups}
    for server in plan.servers:
        services[server.name] |= _build(server, topology, folder)
        services |= _migration(server, services[server.name], plan)
    subnet = ipaddress.ip_network(plan.subnet)
    addresses = {"subnet": _subnet(plan), "gateway": _gateway(plan)}
    for config in configs.values():
        config["content"] = config["content"].replace(f"{subnet[1]}/32", f"{_gateway(plan)}/32")
    document: dict[str, Any] = {
        "name": f"sim-{plan.platform}-{plan.environment}",
        "services": services,
        "networks": {"pods": {"driver": "bridge", "ipam": {"config": [addresses]}}},
        "configs": configs,
    }
    volumes: dict[str, Any] = {
        f"{server.name}-data": {} for server in plan.servers if server.persistent and server.data_path
    }
    volumes |= {
        f"{server.pod}-shared": {"driver_opts": dict(SHARED_VOLUME)} for server in plan.servers if server.shared_path
    }
    if volumes:
        document["volumes"] = volumes
    return HEADER + yaml_text(document)


def _subnet(plan: Plan) -> str:
    return f"${{POD_SUBNET:-{plan.subnet}}}"


def _gateway(plan: Plan) -> str:
    """The address of the network's bridge, from which requests from outside the project arrive."""
    return f"${{POD_GATEWAY:-{ipaddress.ip_network(plan.subnet)[1]}}}"


def _arrange(server: ServerSpec, service: dict[str, Any], plan: Plan, setups: Sequence[str]) -> None:
    """Add what depends on the whole project: start order, DNS search domains, labels, the bridge's address."""
    waits: dict[str, Any] = {name: {"condition": "service_started"} for name in server.after}
    if server.sidecar_of:
        waits[server.sidecar_of] = {"condition": "service_started", "restart": True}  # the sidecar uses its network
    if server.kind in {"gateway", "service"}:
        waits |= {name: {"condition": "service_completed_successfully"} for name in setups}
    if waits:
        service["depends_on"] = waits
    domain = plan.cluster_domain
    if not server.sidecar_of:
        service["dns_search"] = [f"{server.namespace}.svc.{domain}", f"svc.{domain}", domain]
    service["labels"] = {ENVIRONMENT_LABEL: plan.environment, IMAGE_LABEL: _escape_dollars(image_label(server.image))}
    address = str(ipaddress.ip_network(plan.subnet)[1])
    environment = service.get("environment", {})
    for name in BUCKET_URLS:
        environment.pop(name, None)  # Compose chooses the object store's address when it starts
    for name, value in environment.items():
        if value.startswith(f"{address}/32"):
            # Compose chooses the ingress' address, too, so the whole network is trusted where there is one.
            environment[name] = f"{_gateway(plan)}/32" if value == f"{address}/32" else _subnet(plan)


def _build(server: ServerSpec, topology: Topology, folder: Path | None) -> dict[str, Any]:
    owner = next((program for program in programs(topology).values() if program.name == server.app), None)
    if owner is None or not owner.build:
        return {}
    build = {
        "context": _literal(os.path.relpath(owner.build, folder) if folder else owner.build),
        "dockerfile": owner.dockerfile,
        "args": {name: _literal(value) for name, value in owner.build_args.items()},
        "target": owner.build_target,
    }
    return {"build": {key: value for key, value in build.items() if value}}


def _migration(server: ServerSpec, service: dict[str, Any], plan: Plan) -> dict[str, Any]:
    """The one-off service of a program's migration, for its first replica. Makes ``service`` wait for it."""
    if server.program is None or not server.program.migration:
        return {}
    name = f"{server.app}-migration"
    healthy = [name for name in server.after if plan.server(name).kind == "mysql" and plan.server(name).healthcheck]
    migration = {
        **{key: deepcopy(service[key]) for key in _OF_A_MIGRATION if key in service},
        "entrypoint": [_literal(word) for word in server.program.migration],
        "networks": ["pods"],
        # The documented probe succeeds before the database has its accounts.
        "restart": f"on-failure:{_MIGRATION_RETRIES}",
        "depends_on": {name: {"condition": "service_healthy"} for name in healthy},
    }
    service.setdefault("depends_on", {})[name] = {"condition": "service_completed_successfully"}
    return {name: migration} if server.name == pods_of(plan, server.app)[0].name else {}


def _setup(setup: SetupService, configs: dict[str, Any]) -> dict[str, Any]:
    service: dict[str, Any] = {
        "image": setup.image,
        "entrypoint": [_escape_dollars(word) for word in setup.entrypoint],
        "networks": ["pods"],
        "security_opt": ["no-new-privileges:true"],
        "ulimits": {"nofile": _OPEN_FILES},
        "cap_drop": ["ALL"],
        "restart": "no",
        "depends_on": {name: {"condition": "service_started"} for name in setup.after},
    }
    if setup.environment:
        service["environment"] = {key: _escape_dollars(value) for key, value in setup.environment.items()}
    if setup.files:
        files = [FileSpec(path, content) for path, content in setup.files.items()]
        service["configs"] = [_config(setup.name, number, file, configs) for number, file in enumerate(files)]
    return service


def render_secrets(secrets: Mapping[str, str]) -> str:
    """The project's ``.env``."""
    return "".join(f"{name}={value}\n" for name, value in sorted(secrets.items()))


def _service(server: ServerSpec, configs: dict[str, Any], *, initialised: bool) -> dict[str, Any]:
    service: dict[str, Any] = {
        "image": server.image.reference,
        **({} if server.sidecar_of else {"hostname": server.hostname}),
        **_command(server, initialised=initialised),
        **_network(server),
        "security_opt": ["no-new-privileges:true"],
        "ulimits": {"nofile": _OPEN_FILES},
    }
    if server.capabilities:
        service["cap_add"] = list(server.capabilities)
    if server.confined:
        service |= {"cap_drop": ["ALL"], "read_only": True, "tmpfs": ["/tmp:size=16m"]}  # noqa: S108 - inside
    if server.environment:
        service["environment"] = {key: _escape_dollars(value) for key, value in server.environment.items()}
    if server.files:
        service["configs"] = [_config(server.name, number, file, configs) for number, file in enumerate(server.files)]
    published = [f"127.0.0.1::{port.number}" for port in server.ports if port.published]
    if published:
        service["ports"] = published
    mounted = {f"{server.name}-data": server.data_path if server.persistent else None}
    mounted[f"{server.pod}-shared"] = server.shared_path
    if any(mounted.values()):
        service["volumes"] = [f"{volume}:{path}" for volume, path in mounted.items() if path]
    if server.limits.memory_bytes is not None:
        service["mem_limit"] = f"{server.limits.memory_bytes}b"
        service["memswap_limit"] = f"{server.limits.memory_bytes}b"
    if server.limits.cpu_cores is not None:
        service["cpus"] = server.limits.cpu_cores
    if server.healthcheck is not None:
        service["healthcheck"] = {
            "test": ["CMD", *map(_literal if server.program else _escape_dollars, server.healthcheck.command)],
            "start_period": f"{server.healthcheck.start_period_s:g}s",
            "interval": f"{server.healthcheck.interval_s:g}s",
            "retries": 10,
        }
    service["stop_grace_period"] = f"{min(server.stop_grace_s, _MOST_GRACE_S):g}s"
    return service


def _network(server: ServerSpec) -> dict[str, Any]:
    if server.sidecar_of:
        return {"network_mode": f"service:{server.sidecar_of}"}
    return {"networks": {"pods": {"aliases": list(server.aliases)}}}


def _command(server: ServerSpec, *, initialised: bool) -> dict[str, Any]:
    words = [(_literal if server.kind in {"gateway", "service"} else _escape_dollars)(word) for word in server.command]
    if server.kind == "mysql" and not initialised and server.data_path:
        flags = [word for word in server.command[1:] if not word.startswith("--init-file")]
        initialise = shlex.join([server.command[0], "--initialize-insecure", *flags])
        script = f"test -d {server.data_path}/mysql || {initialise} && exec {shlex.join(server.command)}"
        return {"user": "mysql", "entrypoint": ["sh", "-c", _escape_dollars(script)]}
    if not words:
        return {}  # no key: the image's own command; an empty list would remove it
    if server.replaces_entrypoint:
        return {"entrypoint": words}
    return {"command": words}


def _config(owner: str, number: int, file: FileSpec, configs: dict[str, Any]) -> dict[str, Any]:
    name = f"{owner}-{number}"
    configs[name] = {"content": _escape_dollars(file.content)}
    return {"source": name, "target": file.path, "mode": file.mode}


def _literal(text: str) -> str:
    return text.replace("$", "$$")


def _escape_dollars(text: str) -> str:
    """Turn sim's placeholders into required Compose variables; escape every other dollar sign, as it is literal."""
    return _DOLLAR.sub(lambda match: f"${{{match[1]}:?{_MISSING}}}" if match[1] else "$$", text)
