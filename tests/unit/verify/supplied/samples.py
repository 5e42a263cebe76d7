"""Small deployments, and what sim supplies for them."""

from __future__ import annotations

from pathlib import Path

import yaml

from sim.manifests.read.chart_options import ChartOptions
from sim.manifests.units.finding import Unit, find_units
from sim.support.settings.project import find_project
from sim.verify.supplied.model import Supplies
from sim.verify.supplied.supplies import supplies_for
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, env


def reading(**references: str) -> list[Object]:
    """Variables from Secrets, each as NAME/KEY."""
    return [
        {"name": variable, "valueFrom": {"secretKeyRef": dict(zip(("name", "key"), text.split("/"), strict=True))}}
        for variable, text in references.items()
    ]


def web(name: str = "web", **variables: str) -> Object:
    """A value that begins with < comes from a Secret."""
    literal = {variable: text for variable, text in variables.items() if not text.startswith("<")}
    secret = {variable: text[1:] for variable, text in variables.items() if text.startswith("<")}
    return deployment(name, env=[*reading(**secret), *env(**literal)])


def unit_of(folder: Path, *objects: Object) -> Unit:
    (folder / "all.yaml").write_text(yaml.safe_dump_all(objects))
    return find_units([folder / "all.yaml"], ChartOptions(), "", folder)[0]


def supplied(folder: Path, *objects: Object, settings: str = "") -> Supplies:
    (folder / "sim.toml").write_text(settings)
    return supplies_for(unit_of(folder, *objects), find_project(folder).supply)


def titles(supplies: Supplies) -> list[str]:
    return [row.title for row in supplies.rows]


def variables_of(supplies: Supplies, name: str = "web") -> dict[str, str | None]:
    (workload,) = (workload for workload in supplies.inventory.workloads if workload.name == name)
    return {variable: value.text for variable, value in workload.containers[0].variables.items()}


def object_of(supplies: Supplies, kind: str, name: str) -> Object:
    return next(body for known, body in supplies.inventory.of(kind) if known.name == name)
