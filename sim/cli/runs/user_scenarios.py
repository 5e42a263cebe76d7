"""Loads the scenarios of installed packages and of the user's folders, each with a name for where it is from."""

from __future__ import annotations

import importlib.util
import sys
from collections.abc import Iterable, Iterator, Mapping
from importlib.metadata import entry_points
from pathlib import Path

from sim.documented.run.own_scenarios import with_located_errors
from sim.errors import BadInput
from sim.scenario import Scenario
from sim.support.user_code import UserCode, error_text

ENTRY_POINTS = "sim.scenarios"
"""The group under which a package offers scenarios: an entry point names a module, or its list."""
_LIST = "SCENARIOS"
_PACKAGE = "sim_own_scenarios"


def installed_scenarios() -> Iterator[tuple[str, Scenario]]:
    for point in entry_points(group=ENTRY_POINTS):
        origin = f"{point.dist.name if point.dist else 'a package'} ({point.value})"
        code = UserCode(origin, package=point.module.partition(".")[0])
        try:
            offered = point.load()
        except (Exception, SystemExit) as error:
            raise _not_loaded(code, error) from error
        yield from _scenarios_in(code, getattr(offered, _LIST, offered))


def scenarios_in_folders(folders: Iterable[Path]) -> Iterator[tuple[str, Scenario]]:
    for folder in folders:
        files = sorted(folder.glob("*.py"))
        if not files:
            what = "has no Python file" if folder.is_dir() else "is not a folder"
            raise BadInput(f"{folder} {what}.", next_step="--scenarios DIR, the folder that your scenarios are in")
        if str(folder) not in sys.path:
            sys.path.append(str(folder))  # for what the files share; last, so that they shadow no installed module
        found = [pair for file in files for pair in _in_file(file)]
        if not found:
            raise BadInput(f"No file in {folder} has a list {_LIST}.", next_step=f"{_LIST} = [Scenario(…)]")
        yield from found


def _in_file(file: Path) -> Iterator[tuple[str, Scenario]]:
    spec = importlib.util.spec_from_file_location(f"{_PACKAGE}.{file.stem}", file)
    if spec is None or spec.loader is None:
        raise BadInput(f"{file} is not a Python file.")
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module  # dataclasses look their module up
    code = UserCode(str(file), _PACKAGE)
    try:
        spec.loader.exec_module(module)
    except (Exception, SystemExit) as error:
        raise _not_loaded(code, error) from error
    yield from _scenarios_in(code, getattr(module, _LIST, ()))


def _scenarios_in(code: UserCode, offered: object) -> Iterator[tuple[str, Scenario]]:
    values = offered.values() if isinstance(offered, Mapping) else offered
    listed = tuple(values) if isinstance(values, Iterable) else (values,)
    if not all(isinstance(scenario, Scenario) for scenario in listed):
        raise BadInput(f"{code.origin}: {_LIST} is not a list of scenarios.", next_step=f"{_LIST} = [Scenario(…)]")
    for scenario in listed:
        yield code.origin, with_located_errors(scenario, code)


def _not_loaded(code: UserCode, error: BaseException) -> BadInput:
    return BadInput(f"{code.location(error) or code.origin} cannot be loaded.", evidence=error_text(error))
