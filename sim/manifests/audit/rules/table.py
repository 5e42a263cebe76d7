"""All rules, in the order of the reference and of every report."""

from __future__ import annotations

from sim.manifests.audit.rules import (
    availability,
    budgets,
    custom_resources,
    data,
    erlang_cookie,
    gateways,
    helm_hooks,
    hosts,
    monitoring,
    permissions,
    pod_security,
    policies,
    ports,
    probes,
    quotas,
    reading,
    references,
    repeated_keys,
    services,
    variables,
    versions,
)

GROUPS = {
    "Reading and the API server": (*reading.RULES, *repeated_keys.RULES, *versions.RULES),
    "Admission": (*pod_security.RULES, *quotas.RULES),
    "Services, routes and ports": (*services.RULES, *gateways.RULES, *ports.RULES),
    "References": (*references.RULES, *variables.RULES, *custom_resources.RULES),
    "Helm hooks": helm_hooks.RULES,
    "NetworkPolicies and host names": (*policies.RULES, *hosts.RULES, *monitoring.RULES),
    "Availability": (*budgets.RULES, *availability.RULES, *probes.RULES, *erlang_cookie.RULES),
    "Data, secrets and permissions": (*data.RULES, *permissions.RULES),
}
RULES = tuple(rule for rules in GROUPS.values() for rule in rules)
