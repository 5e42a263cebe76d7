"""A journey with ``--context``: its writes cannot be taken back, so it needs ``--disposable``."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from sim.cluster.running import RunningCluster
from tests.docker.judged_again import assert_judged_alike
from tests.docker.kubernetes.cluster_context_helpers import Staging, outcomes_in
from tests.docker.programs.journey_manifests import PASSWORD, journey_in, shop_with_worker

_NAMESPACE = "orders"


@pytest.fixture
def shop(shared_cluster: RunningCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Staging]:
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": _NAMESPACE}}
    manifests = tmp_path / "all.yaml"
    manifests.write_text(yaml.safe_dump_all([namespace, *shop_with_worker(_NAMESPACE, "takes-jobs-early")]))
    (tmp_path / "sim.toml").write_text(journey_in(_NAMESPACE, reads=False))
    staging = Staging(shared_cluster, tmp_path, _NAMESPACE, manifests)
    try:
        staging.set_up()
        yield staging
    finally:
        shared_cluster.kubectl("delete", "namespace", _NAMESPACE)


def test_orders_are_placed_only_in_a_disposable_namespace(shop: Staging) -> None:
    options = ("--only", "5", "--drills", "kill,delete", "--workload", "worker")
    disposable = (*options, "--disposable", _NAMESPACE)

    assert "THEIR WRITES STAY" not in shop.verify("--dry-run", *options)[1]
    assert "THEIR WRITES STAY" in shop.verify("--dry-run", *disposable)[1]

    # Only the cluster has these. No program reads the variable, so nothing connects to that name.
    shop.kubectl("create", "service", "externalname", "ledger", "--external-name=ledger.books.svc.cluster.local")
    shop.kubectl("create", "configmap", "ledger", "--from-literal=LEDGER_HOST=ledger")
    shop.kubectl("set", "env", "deployment/worker", "--from=configmap/ledger")
    shop.kubectl("rollout", "status", "deployment/worker")
    assert "LEDGER_HOST of worker, through the Service ledger" in shop.verify("--dry-run", *disposable)[1]
    assert shop.verify("--dry-run", *disposable, "--disposable", "boks")[0] == 2
    _, printed = shop.verify("--json", *disposable)
    left_out = outcomes_in(printed)["UNKNOWN", "journey-not-tested", "web", "journey orders"]
    assert left_out["mend"].endswith(": --disposable books")
    assert shop.kubectl("exec", "cache-0", "--", "redis-cli", "exists", "jobs", "orders").strip() == "0"

    code, printed = shop.verify("--json", *disposable, "--disposable", "books")

    assert code == 1, printed
    assert ("FAIL", "journey-loses-writes", "worker", "journey orders") in outcomes_in(printed)
    assert shop.sims_objects() == []
    assert_judged_alike(shop.folder / "reports/latest", 1, PASSWORD)
