"""The example shop, and what a verification must find in each of its overlays."""

from __future__ import annotations

from pathlib import Path

SHOP = Path(__file__).parents[2] / "docs/examples/shop"
ERRORS = {
    "faulty": {
        ("data-not-persistent/mysql", "mysql"),
        ("writes-lost/rabbitmq", "rabbitmq"),
        ("journey-loses-writes", "shipping"),
        ("liveness-cascades", "orders"),
        ("cache-outgrows-limit", "redis"),
    },
    "corrected": set(),
}


def errors_in(report: dict) -> set[tuple[str, str]]:
    """The key of each failing cause with each workload that it blames, and each result that leaves the verdict open."""
    failing = (cause for cause in report["causes"] if cause["severity"] in {"error", "critical"})
    errors = {(cause["key"], subject.rpartition("/")[2]) for cause in failing for subject in cause["subjects"]}
    is_open = (each for each in report["results"] if each["status"] == "UNKNOWN" and not each["beyond_fidelity"])
    return errors | {(f"UNKNOWN {result['rule']}", result["subject"]) for result in is_open}
