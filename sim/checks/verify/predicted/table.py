"""The predictions of step 1. Each is one file and one line here."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from sim.checks.verify.predicted.connection_pools import connection_pool_results
from sim.checks.verify.predicted.failover import predict_failover
from sim.checks.verify.predicted.flush import predict_unsafe_flush
from sim.checks.verify.predicted.liveness import predict_cascades
from sim.checks.verify.predicted.log_retention import log_retention_results
from sim.checks.verify.predicted.memory import predict_outgrown_limit
from sim.checks.verify.predicted.ordered_start import predict_ordered_start
from sim.checks.verify.predicted.partitions import predict_partitions
from sim.checks.verify.predicted.queues import predict_queues
from sim.checks.verify.predicted.readiness import predict_early_traffic
from sim.checks.verify.predicted.replica_writes import predict_replica_writes
from sim.checks.verify.predicted.sigterm import predict_sigterm
from sim.checks.verify.predicted.start_order import predict_deadlocks, predict_jobs_giving_up
from sim.manifests.discover.inventory import Inventory
from sim.result import Result

PREDICTIONS: Sequence[Callable[[Inventory], Iterable[Result]]] = (
    connection_pool_results,
    log_retention_results,
    predict_sigterm,
    predict_early_traffic,
    predict_cascades,
    predict_jobs_giving_up,
    predict_deadlocks,
    predict_failover,
    predict_ordered_start,
    predict_partitions,
    predict_queues,
    predict_replica_writes,
    predict_unsafe_flush,
    predict_outgrown_limit,
)
