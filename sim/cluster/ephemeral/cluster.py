"""New namespaces in a cluster of the user's, as a :class:`sim.cluster.drilled.DrilledCluster`."""

from __future__ import annotations

import secrets
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace

from sim.cluster.api import CONFLICT, Context, KubernetesApi
from sim.cluster.capabilities import IN_NEW_NAMESPACES
from sim.cluster.drilled import Undo
from sim.cluster.ephemeral import egress
from sim.cluster.ephemeral.removal import HOME_ROLE, remove
from sim.cluster.ephemeral.site import DeploySite
from sim.cluster.permissions import permissions
from sim.cluster.probing import own_pods
from sim.cluster.resources import NAMESPACES, NETWORK_POLICIES, Object, Resource, uid_of
from sim.cluster.shared import guarding, lease
from sim.cluster.shared.cluster import Authorization, SharedCluster
from sim.cluster.shared.consent import ALLOWED, LABEL, Consent
from sim.cluster.shared.gate import Gate
from sim.cluster.shared.roles import rules_of
from sim.errors import BadInput, Refused, RigError

POD_SECURITY = "pod-security.kubernetes.io/enforce"
_REMOVING = (
    *permissions("", "resourcequotas", "get create"),
    *permissions("", "pods", "list deletecollection"),
    *permissions("", "namespaces", "delete"),
)


class EphemeralCluster(SharedCluster):
    """The workloads are sim's, and go with their namespaces. The nodes are the user's."""

    def __init__(self, api: KubernetesApi, authorization: Authorization, hold: lease.Hold, gate: Gate) -> None:
        super().__init__(api, authorization, hold, gate)
        self.capabilities = IN_NEW_NAMESPACES

    def create(self, resource: Resource, new: Object) -> Object:
        return self.api.create(resource, own_pods.fitted(resource, new, self.user_in(new["metadata"]["namespace"])))

    def remember(self, undo: Undo) -> None:  # noqa: ARG002 - removal undoes everything
        self.raise_if_stopped()

    def forget(self, undo: Undo) -> None:
        pass


def namespace_exists(context: str, name: str) -> BadInput:
    return BadInput(
        f"The namespace {name} exists in the context {context}, and sim deploys only into those that it creates.",
        next_step="--namespace NEW for objects without a namespace; else an overlay with another namespace",
    )


@contextmanager
def ephemeral_cluster(
    site: DeploySite, namespaces: Mapping[str, Mapping[str, str]], say: Callable[[str], None]
) -> Iterator[EphemeralCluster]:
    """Yields the user's cluster with new namespaces.

    ``namespaces``: name → labels. They are created once the guard watches, and removed on every way out.
    """
    reading = KubernetesApi(Context(site.context))
    run = f"sim-deploy-{secrets.token_hex(3)}"
    uids = dict[str, str]()
    # The gate admits writes to a namespace from when it is in ``uids``, which only its creation achieves.
    consent = Consent(
        context=site.context,
        server=reading.server,
        namespaces=uids,
        refused={},
        left_out={},
        nodes=(),
        disposable=frozenset({run, *namespaces}),
    )
    gate = Gate(consent, site.limits)
    ended = threading.Event()
    api = reading.behind(gate)

    def create(name: str, labels: Mapping[str, str], **metadata: object) -> Object:
        try:
            made = api.create(NAMESPACES, {"metadata": {"name": name, "labels": labels, **metadata}})
        except Refused as error:
            if error.code == CONFLICT:
                raise namespace_exists(site.context, name) from error
            raise RigError(f"The cluster does not admit the namespace {name}.", evidence=error.evidence) from error
        uids[name] = uid_of(made)
        return made

    home: Object = {}
    try:
        with gate.cleaning_up():  # Ctrl-C must not come between these two
            home = create(run, {own_pods.ROLE: HOME_ROLE, LABEL: ALLOWED})
        hold = lease.Hold(api, gate, replace(consent, namespaces=dict(uids)))
        hold.take(run, say)
        threading.Thread(target=hold.keep, args=(ended,), name="lease", daemon=True).start()
        cluster = EphemeralCluster(api, Authorization(consent, (), site.limits), hold, gate)
        say(f"starting sim's guard in {run}")
        for policy in egress.fence_of_home(run, guarding.GUARD):
            cluster.create(NETWORK_POLICIES, policy)
        guarding.grant(cluster, run, [*guarding.ON_THE_LEASE, *rules_of(_REMOVING)])
        guarding.start(cluster, run, *namespaces)
        owner = {"apiVersion": "v1", "kind": NAMESPACES.kind, "name": run, "uid": uid_of(home)}
        for name, labels in namespaces.items():
            level = "restricted" if labels.get(POD_SECURITY) == "restricted" else "baseline"
            own = {own_pods.ROLE: "deployed", egress.RUN: run, POD_SECURITY: level}
            create(name, {**labels, **own}, ownerReferences=[owner])
            guarding.grant(cluster, name, rules_of(_REMOVING))
        cluster.namespaces = tuple(uids)
        yield cluster
    finally:
        with gate.cleaning_up():
            try:
                if stop := gate.reached:
                    say(stop)
                if home:
                    say(f"removing the namespaces {', '.join(uids)}")
                    remove(reading, home)
            finally:
                ended.set()
