"""kube-state-metrics in a plan: on request only, scraped in the alert sink's place, and built only when asked for."""

from __future__ import annotations

import yaml

from sim.engine.images.lock import load_lock
from sim.topology.plan.model import Plan
from tests.unit.samples.topologies.plan_sample import edited, file, plan

_KIND = "kube-state-metrics"


def _target(planned: Plan) -> str:
    jobs = yaml.safe_load(file(planned.server("prometheus-0"), "/etc/prometheus/prometheus.yml"))["scrape_configs"]
    (target,) = next(job for job in jobs if job["job_name"] == _KIND)["static_configs"][0]["targets"]
    return str(target).partition(".")[0]


def _stand_ins(planned: Plan) -> list[str]:
    return [one.server for one in planned.departures if f"in place of {_KIND}" in one.what]


def test_alert_sink_stands_in_unless_it_is_requested() -> None:
    usual, requested = plan(), plan(only=("prometheus", _KIND))
    assert (usual.of_kind(_KIND), _target(usual), _stand_ins(usual)) == ((), "alert-sink", ["alert-sink"])
    assert (_target(requested), _stand_ins(requested)) == (_KIND, [])
    assert requested.server(_KIND).command[0] == "/kube-state-metrics"
    assert requested.of_kind("alert-sink")


def test_topology_without_it_keeps_the_alert_sink_as_the_target() -> None:
    planned = plan(
        edited(monitoring={"kube_state_metrics": None}), kinds=frozenset({_KIND, "prometheus", "alert-sink"})
    )
    assert (planned.of_kind(_KIND), _target(planned)) == ((), "alert-sink")


def test_stand_in_image_is_reported() -> None:
    planned = plan(only=(_KIND,), kube_state_metrics=("state-metrics", "1.0.0"))
    assert _stand_ins(planned) == [_KIND]
    assert "sim.services.state_metrics" in planned.server(_KIND).command


def test_go_module_is_built_on_request_only() -> None:
    real, stand_in = load_lock().component(_KIND).build
    assert (real.on_request, stand_in.on_request, stand_in.go_module) == (_KIND, None, None)
