"""The scenarios that the command line knows: sim's, those of installed packages, and those in folders of the user's."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from sim.cli.loading import loading
from sim.errors import BadInput

if TYPE_CHECKING:
    from sim.scenario import Scenario
    from sim.topology.model import Topology

FOLDERS_VARIABLE = "SIM_SCENARIOS"
"""The folders, as in ``PATH``. The processes of ``sim run --jobs`` inherit it, so that they know the same scenarios."""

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
    with loading():
        from sim.scenarios import SCENARIOS, scenarios_for  # noqa: PLC0415 - over a second, which the option does not need

    return _with_users(SCENARIOS if topology is None else scenarios_for(topology))


def scenarios_of_any_run(topology: Topology) -> Mapping[str, Scenario]:
    """For a process that is told by name what to run: also the scenarios that only the run's options have added."""
    from sim.scenarios import possible_scenarios  # noqa: PLC0415 - as above

    return _with_users(possible_scenarios(topology))


def _with_users(own: Mapping[str, Scenario]) -> Mapping[str, Scenario]:
    from sim.cli.runs.user_scenarios import installed_scenarios, scenarios_in_folders  # noqa: PLC0415 - as above

    found = dict(own)
    for origin, scenario in (*installed_scenarios(), *scenarios_in_folders(given_folders())):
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
