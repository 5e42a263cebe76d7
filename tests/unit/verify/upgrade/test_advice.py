"""The advice after an upgrade follows from what the release has changed, and from how a fresh installation does."""

from __future__ import annotations

from dataclasses import asdict, replace

import pytest

from sim.verify.causes.tracer import Tracer
from sim.verify.checks.rules import rules_by_name
from sim.verify.events import operations as ops
from sim.verify.upgrade.servers import start_changes
from tests.unit.samples.verifications.verify_live_sample import deployment, inventory_of, made, seen, service
from tests.unit.verify.checks.upgrade_helpers import judged, read
from tests.unit.verify.upgrade.cluster import ANSWERS_500


def started_by(script: str, *arguments: str):
    pod = {"volumes": [{"name": "start", "configMap": {"name": "start"}}]}
    mounts = [{"name": "start", "mountPath": "/start"}]
    server = deployment("db", "mysql:8.4", pod=pod, volumeMounts=mounts, command=["sh", "/start/db.sh", *arguments])
    return inventory_of(server, made("ConfigMap", "start", data={"db.sh": f"rm -rf /run/db\n{script}"})).workloads[0]


@pytest.mark.parametrize(
    ("new", "advice"),
    [
        (started_by("rm -rf $DATA"), "The new pod runs /start/db.sh (ConfigMap start), which now deletes data."),
        (started_by("# no rm -rf here"), "Check the change to /start/db.sh"),
        (started_by("", "--engine=other"), "Check the change to the command of container main"),
        (started_by(""), "Convert the data"),
    ],
)
def test_lost_data_names_the_changed_command(new, advice: str) -> None:
    changes = list(map(asdict, start_changes(started_by(""), new)))
    (result,) = judged(replace(read("c"), detail={**read("c").detail, "start_changes": changes}))
    assert result.fix.startswith(advice)


@pytest.mark.parametrize(
    ("answered_when_fresh", "advice"),
    [
        ({}, "Add a migration"),  # the drill asks, and the sample's Service answers
        ({"/": 200}, "Add a migration"),
        ({"/": 500}, "The old data is not the cause"),
        ({"/other": 200}, "Try the path on a fresh"),
    ],
)
def test_a_migration_is_advised_only_if_a_fresh_installation_works(sides, answered_when_fresh, advice: str) -> None:
    web = service("web", 80)
    probe = {"httpGet": {"path": "/", "port": 80}}
    shop = sides(*([deployment("web", image, readinessProbe=probe), web] for image in ("shop/app:1", ANSWERS_500)))
    for path, status in answered_when_fresh.items():
        answer = {"port": 80, "path": path, "probe": False, "status": status, "failure": "", "latency_s": 0}
        shop.history.append(seen(ops.ROUTE, web, ok=status == 200, part=ops.SURVIVES, **answer))
    (result,) = (result for result in shop.run() if result.rule.name == "upgrade-breaks-requests")
    assert result.fix.startswith(advice)
    url = rules_by_name()["url-fails"].failed(result.subject, "It answers 500.")
    assert (Tracer([url, result], {}).root(result) is url) == (500 in answered_when_fresh.values())
