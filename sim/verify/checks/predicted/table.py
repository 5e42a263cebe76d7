"""The predictions of step 1. Each is one file and one line here."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from sim.manifests.discover.inventory import Inventory
from sim.result import Result
from sim.verify.checks.predicted.client_defaults import assumed_defaults
from sim.verify.checks.predicted.connection_pools import connection_pool_results
from sim.verify.checks.predicted.eviction import predict_eviction
from sim.verify.checks.predicted.failover import predict_failover
from sim.verify.checks.predicted.flush import predict_unsafe_flush
from sim.verify.checks.predicted.liveness import predict_cascades
from sim.verify.checks.predicted.log_retention import log_retention_results
from sim.verify.checks.predicted.memory import predict_outgrown_limit
from sim.verify.checks.predicted.ordered_start import predict_ordered_start
from sim.verify.checks.predicted.partitions import predict_partitions
from sim.verify.checks.predicted.queues import predict_queues
from sim.verify.checks.predicted.readiness import missing_probes, predict_early_traffic
from sim.verify.checks.predicted.replica_writes import predict_replica_writes
from sim.verify.checks.predicted.sigterm import predict_sigterm
from sim.verify.checks.predicted.start_order import predict_deadlocks, predict_jobs_giving_up

PREDICTIONS: Sequence[Callable[[Inventory], Iterable[Result]]] = (
    connection_pool_results,
    log_retention_results,
    predict_sigterm,
    predict_early_traffic,
    missing_probes,
    predict_cascades,
    predict_jobs_giving_up,
    predict_deadlocks,
    predict_failover,
    predict_ordered_start,
    predict_partitions,
    predict_queues,
    predict_replica_writes,
    assumed_defaults,
    predict_unsafe_flush,
    predict_outgrown_limit,
    predict_eviction,
)
