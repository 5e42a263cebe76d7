"""The cluster of one verification. Only this file knows where it comes from."""

from __future__ import annotations

from contextlib import AbstractContextManager

from sim.backends.kubernetes.api import Context, KubernetesApi
from sim.backends.kubernetes.drilled import DrilledCluster
from sim.backends.kubernetes.own_cluster import own_cluster
from sim.backends.kubernetes.shared.cluster import shared_cluster
from sim.backends.preparing import read_topology_file
from sim.run.verify.context import Verification


def drilled_cluster(context: Verification) -> AbstractContextManager[DrilledCluster]:
    """For ``context.once``. A new cluster reads from its topology only which images sim builds, so the usual serves."""
    if remit := context.options.shared:
        return shared_cluster(KubernetesApi(Context(remit.consent.context)), remit, context.say)
    return own_cluster(read_topology_file(None, context.say).text, context.say, keep=context.options.keep)
