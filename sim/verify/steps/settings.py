"""Checks the project's settings against the manifests, before a cluster is started for them."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial

from sim.errors import BadInput
from sim.facts import Facts
from sim.load.journeys.unknown_placeholders import unknown_placeholders
from sim.manifests.discover.inventory import Inventory
from sim.manifests.units.finding import Unit
from sim.result import Place, Result
from sim.support.settings.project import Project
from sim.verify.checks.accepted.settings import SETTING_UNUSABLE
from sim.verify.observers.http.http_load import target_of
from sim.verify.observers.journeys.path import path_of
from sim.verify.supplied.supplies import supplies_for


def settings_results(project: Project, units: Sequence[Unit]) -> Iterator[Result]:
    """A setting counts as usable if it is for any of the units."""
    if project.file is None:
        return
    lines = project.file.read_text(encoding="utf-8", errors="replace").splitlines()
    for name, message in (*_of_requests(project, units), *_of_supply(project, units)):
        line = next((number for number, text in enumerate(lines, 1) if name in text), 0)
        place = Place(os.path.relpath(project.file, units[0].base), line)
        yield SETTING_UNUSABLE.failed(project.file.name, message, aspect=name, place=place, facts=Facts.about(name))


def _of_requests(project: Project, units: Sequence[Unit]) -> Iterator[tuple[str, str]]:
    for journey in project.journeys:
        problems = [_why_in_no_unit(partial(path_of, journey), units), *unknown_placeholders(journey)]
        if any(problems):
            yield journey.name, f"journey {journey.name}: {'; '.join(filter(None, problems))}"
    for url in project.urls:
        if why := _why_in_no_unit(partial(target_of, url), units):
            yield url.partition("?")[0].rpartition("@")[2], f"urls: {why.replace('--url', 'one')}"


def _why_in_no_unit(find: Callable[[Inventory], object], units: Sequence[Unit]) -> str:
    errors = []
    for unit in units:
        try:
            find(unit.inventory)
        except BadInput as error:
            errors.append(error.what.removesuffix(".") + (f" ({error.evidence})" if error.evidence else ""))
        else:
            return ""
    return errors[0]


def _of_supply(project: Project, units: Sequence[Unit]) -> Iterator[tuple[str, str]]:
    supply = project.supply
    if missing := [file for file in supply.files() if not file.exists()]:
        yield from ((file.name, f"supply names {file.name}, and there is no such file") for file in missing)
    elif supply.values or supply.sources or supply.servers:
        yield from _unused_entries(project, units).items()


def _unused_entries(project: Project, units: Sequence[Unit]) -> dict[str, str]:
    try:
        unused = dict(supplies_for(units[0], project.supply).unused)
    except BadInput as error:
        return {"supply": error.what}
    for unit in units[1:]:
        if not unused:
            break
        with suppress(BadInput):
            also_unused = supplies_for(unit, project.supply).unused
            unused = {name: why for name, why in unused.items() if name in also_unused}
    return unused
