"""The cluster of one verification. Only this file knows where it comes from."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext

from sim.cluster.api import Context, KubernetesApi
from sim.cluster.control_plane.prerequisites import require_fit_engine
from sim.cluster.drilled import DrilledCluster
from sim.cluster.ephemeral.cluster import ephemeral_cluster
from sim.cluster.ephemeral.site import DeploySite
from sim.cluster.ephemeral.storage import require_new_volumes
from sim.cluster.own_cluster import own_cluster
from sim.cluster.resources import NAMESPACES, name_of
from sim.cluster.shared.cluster import shared_cluster
from sim.engine.connection import connect
from sim.topology.load import read_topology_file
from sim.verify.context import Verification
from sim.verify.deployment.confinement import namespaces_for
from sim.verify.deployment.image_supply import images_under_way
from sim.verify.deployment.machine_size import size_warning
from sim.verify.deployment.operators.preparation import Installed, install_operators, operators_under_way
from sim.verify.deployment.requested_claims import requested_claims
from sim.verify.report.time_spent import RunPhase


@contextmanager
def drilled_cluster(context: Verification) -> Iterator[DrilledCluster]:
    """Opens the cluster that the options choose: the user's as it is, new namespaces in it, or one of sim's own.

    For ``context.once``.
    """
    with ExitStack() as opened:
        with context.state.stopwatch.during(RunPhase.STARTING, "the cluster"):
            cluster = opened.enter_context(_chosen_cluster(context))
        yield cluster


def _chosen_cluster(context: Verification) -> AbstractContextManager[DrilledCluster]:
    options = context.options
    if authorization := options.shared:
        return shared_cluster(KubernetesApi(Context(authorization.consent.context)), authorization, context.say)
    if site := options.deploy:
        return _new_namespaces(site, context)
    require_fit_engine(connect())  # before anything is built
    if context.hooks.attach is None:
        context.once(size_warning)
        images = context.once(images_under_way)
        if not images.done():
            images.add_done_callback(lambda _: _say_what_is_left(context))
        context.once(operators_under_way)
    # A new cluster reads from its topology only which images sim builds, so the usual one serves.
    topology = read_topology_file(None, context.say).text
    return own_cluster(
        topology,
        context.say,
        keep=options.keep,
        purpose=options.purpose,
        reuse=options.reuse,
        name=options.stack,
        yields_cpu=context.state.yields_cpu,
    )


def _say_what_is_left(context: Verification) -> None:
    """The images' last line, such as "built in 12 s", would otherwise be shown until the cluster has started."""
    if drilled_cluster not in context.state.opened:
        context.say("waiting for the cluster")


def installed_operators(context: Verification) -> AbstractContextManager[Installed]:
    """For ``context.once``: installs the operators that the manifests need, if the cluster is sim's own."""
    cluster = context.once(drilled_cluster)
    if not cluster.capabilities.controls_nodes:
        return nullcontext(Installed())
    with context.state.stopwatch.during(RunPhase.STARTING, "operators"):
        return nullcontext(install_operators(context, cluster.api))


def _new_namespaces(site: DeploySite, context: Verification) -> AbstractContextManager[DrilledCluster]:
    """Those of ``--deploy``. Raises BadInput.

    The command has checked the storage already, but not for the PVCs that a fix adds.
    """
    api = KubernetesApi(Context(site.context))
    namespaces = namespaces_for(context.inventory, set(map(name_of, api.items(NAMESPACES))))
    claims = requested_claims(context.inventory, namespaces, site.storage_class)
    require_new_volumes(api, claims, site.trusted_provisioners)
    return ephemeral_cluster(site, namespaces, context.say)
