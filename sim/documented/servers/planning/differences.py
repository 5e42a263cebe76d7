"""The differences from the document that belong to a stack as a whole. Each kind's plan declares its own."""

from __future__ import annotations

from collections.abc import Sequence

from sim.documented.servers.kinds import KINDS
from sim.documented.servers.planner import added_policies
from sim.documented.topology.plan.draft import Differences
from sim.topology.model import EnvironmentName, Topology
from sim.topology.names import base_namespace, main_namespace
from sim.topology.plan.model import Departure, ServerSpec

POLICIES = "NetworkPolicies"
EVERY_SERVER = "every server"


def stack_differences(
    topology: Topology, environment: EnvironmentName, servers: Sequence[ServerSpec]
) -> list[Departure]:
    declared: list[Departure] = []
    sections = {server.kind: server.section for server in servers}
    for kind, section in sections.items():
        if not KINDS[kind].has_documented_settings:
            declare = Differences(kind, section, declared)
            declare.departure("its configuration is sim's, made from the topology", "the document has none", "*")
    declare = Differences(EVERY_SERVER, topology.database_server.section, declared)
    declare.correction(
        "C26",
        "outside Kubernetes, it gets traffic as soon as it accepts a login, without a probe's initial delay",
        "the documented probes do not log in; drills show their delay beside the RTO",
    )
    declare.plumbing("its ports are also published on 127.0.0.1")
    policies = Differences(POLICIES, topology.security.network_policies.section, declared)
    _declare_policies(topology, environment, servers, policies)
    return declared


def _declare_policies(
    topology: Topology, environment: EnvironmentName, servers: Sequence[ServerSpec], declare: Differences
) -> None:
    namespace = main_namespace(topology, environment)
    if namespace != base_namespace(topology):
        what = f"they name the namespace {namespace} instead of {base_namespace(topology)}"
        declare.correction("C21", what, "that is where this environment's pods run")
    for rule in topology.security.network_policies.rules:
        if rule.resolves:
            what = f"{rule.name} allows {', '.join(rule.sources)} to connect to {', '.join(rule.destinations)}"
            declare.correction(rule.resolves, what, "the document has no such rule", f"{rule.name}-*")
    declare.correction("C28", "the object store accepts only what a rule allows", "deny-all is in another namespace")
    if topology.servers.keys() & {"jaeger", "log-agent"}:
        what = "connections to Jaeger and from the log agent need a rule"
        declare.departure(what, "traces and logs show what customers did")
    if added := added_policies(topology, environment, frozenset(server.name for server in servers)):
        names = dict.fromkeys(policy.name for policy in added)
        declare.departure("further rules for the servers that run on request", "the document has none for them", *names)
