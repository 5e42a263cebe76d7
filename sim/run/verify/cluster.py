"""The cluster of one verification. Only this file knows where it comes from."""

from __future__ import annotations

from contextlib import AbstractContextManager

from sim.backends.kubernetes.drilled import DrilledCluster
from sim.backends.kubernetes.own_cluster import own_cluster
from sim.backends.preparing import read_topology_file
from sim.run.verify.context import Verification


def empty_cluster(context: Verification) -> AbstractContextManager[DrilledCluster]:
    """For ``context.once``. A cluster reads from its topology only which images sim builds, so the usual one serves."""
    return own_cluster(read_topology_file(None, context.say).text, context.say, keep=context.options.keep)
