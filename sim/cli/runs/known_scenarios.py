"""The scenarios that the command line knows: sim's, those of installed packages, and those in folders of the user's."""

from __future__ import annotations

import importlib.util
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from importlib.metadata import entry_points
from pathlib import Path
from typing import Any, TypeVar

import click

from sim.documented.run.own_scenarios import with_located_errors
from sim.errors import BadInput
from sim.scenario import Scenario
from sim.scenarios import SCENARIOS, scenarios_for
from sim.support.user_code import UserCode, error_text
from sim.topology.model import Topology

ENTRY_POINTS = "sim.scenarios"
"""The group under which a package offers scenarios: an entry point names a module, or its list."""
FOLDERS_VARIABLE = "SIM_SCENARIOS"
"""The folders, as in ``PATH``. The processes of ``sim run --jobs`` inherit it, so that they know the same scenarios."""
_LIST = "SCENARIOS"
_PACKAGE = "sim_own_scenarios"

Command = TypeVar("Command", bound=Callable[..., Any])


def scenarios_option(command: Command) -> Command:
    """Adds ``--scenarios DIR``, which is kept in the environment."""
    return click.option(
        "--scenarios",
        "folders",
        multiple=True,
        type=click.Path(path_type=Path),
        metavar="DIR",
        envvar=FOLDERS_VARIABLE,
        expose_value=False,
        callback=_keep_folders,
        help=f"Also load your own scenarios from DIR; repeatable, or {FOLDERS_VARIABLE}.",
    )(command)


def known_scenarios(topology: Topology | None = None) -> Mapping[str, Scenario]:
    """All scenarios by name, sim's own first; with a topology, adapted to it.

    Raises BadInput for files that cannot be loaded, and for a name that is taken.
    """
    found = dict(SCENARIOS if topology is None else scenarios_for(topology))
    for origin, scenario in (*_installed_scenarios(), *_in_folders()):
        if "/" not in scenario.name:
            raise BadInput(f"{origin}: {scenario.name!r} has no group.", next_step=f"call it GROUP/{scenario.name}")
        if scenario.name in found:
            raise BadInput(f"{origin}: there is a scenario {scenario.name} already.", next_step="another name")
        found[scenario.name] = scenario
    return found


def given_folders() -> tuple[Path, ...]:
    """The folders with scenarios of the user's, from the option or the environment."""
    return tuple(Path(name) for name in os.environ.get(FOLDERS_VARIABLE, "").split(os.pathsep) if name)


def _keep_folders(_context: click.Context, _option: click.Parameter, folders: tuple[Path, ...]) -> None:
    if folders:
        os.environ[FOLDERS_VARIABLE] = os.pathsep.join(str(folder.absolute()) for folder in folders)


def _installed_scenarios() -> Iterator[tuple[str, Scenario]]:
    for point in entry_points(group=ENTRY_POINTS):
        origin = f"{point.dist.name if point.dist else 'a package'} ({point.value})"
        code = UserCode(origin, package=point.module.partition(".")[0])
        try:
            offered = point.load()
        except (Exception, SystemExit) as error:
            raise _not_loaded(code, error) from error
        yield from _scenarios_in(code, getattr(offered, _LIST, offered))


def _in_folders() -> Iterator[tuple[str, Scenario]]:
    for folder in given_folders():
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
