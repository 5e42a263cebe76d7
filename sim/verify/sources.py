"""What is verified: a deployment of the project's settings, or the paths and pipes that the user names."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.discover.chart_secrets import learn_named_values, values_of_setting
from sim.manifests.discover.embedded import secrets_of_setting
from sim.manifests.read.capabilities import Capabilities
from sim.manifests.read.chart_options import DEFAULT_RELEASE, ChartOptions
from sim.manifests.read.streams import STANDARD_INPUT, is_pipe, read_pipe
from sim.manifests.units.finding import Unit, chosen, find_units
from sim.manifests.units.named import Named
from sim.support.problems import suggest
from sim.support.programs import program_path
from sim.support.redaction import GATE
from sim.support.settings.deployments import NamedDeployment
from sim.support.settings.project import Project, read_project


@dataclass(frozen=True, slots=True)
class Sources:
    """The paths of the manifests, and how they are read.

    Reports name files relative to ``base``. ``units``: the chosen ones. ``settings`` are those of ``--set``.
    ``project_file`` has the deployment that is ``named``. ``only``: the workloads that the command line names.
    """

    paths: tuple[Path, ...] = ()
    values: tuple[Path, ...] = ()
    release: str = DEFAULT_RELEASE
    namespace: str = ""
    base: Path = field(default_factory=Path.cwd)
    units: tuple[str, ...] = ()
    settings: tuple[str, ...] = field(default=(), repr=False)
    pull: bool = False
    may_download: bool = True
    named: Named = field(default_factory=Named)
    project_file: Path | None = None
    only: tuple[str, ...] = ()
    target_file: Path | None = None
    """The saved cluster that charts are rendered for."""

    @property
    def part(self) -> tuple[str, ...]:
        """The workloads that are started with what they need; empty for all."""
        return self.only or self.named.only

    @property
    def arguments(self) -> tuple[str, ...]:
        """The command-line arguments that name these sources."""
        if self.named.name:
            return (self.named.name,)
        pipes = ["-" if name == STANDARD_INPUT else name for name in self.named.streams]
        return (*map(str, self.paths), *pipes)

    @property
    def folder(self) -> Path:
        """The folder in or above which the project's other files are."""
        first = self.project_file or (self.paths[0] if self.paths else self.base)
        return first if first.is_dir() else first.parent

    @property
    def files(self) -> tuple[Path, ...]:
        """The paths, and the charts of the releases that are not downloaded."""
        return *self.paths, *(release.chart for release in self.named.releases if not release.remote)

    def with_arguments(self, arguments: Sequence[str], project: Project) -> Sources:
        """Returns the sources that the arguments name, with the same options. Reads the pipes. Raises BadInput.

        An argument is the name of a deployment, a pipe or a path. Without any, the project's default is meant.
        """
        if not arguments:
            return self._project_default(project)
        if len(arguments) == 1 and arguments[0] in project.deployments:
            return self._checked_deployment(arguments[0], project)
        pipes = [argument for argument in arguments if is_pipe(argument)]
        paths = [argument for argument in arguments if argument not in pipes]
        if project.deployments:
            _refuse_missing_paths(paths, project)
        streams = dict(map(read_pipe, dict.fromkeys(pipes)))
        sources = replace(self, paths=tuple(map(Path, paths)), named=Named(streams=streams), project_file=None)
        return sources if self.target_file else sources.for_target_of(project)

    def for_target_of(self, project: Project) -> Sources:
        target = project.target_of(self.named.name)
        return replace(self, target_file=target.file if target else None)

    def _project_default(self, project: Project) -> Sources:
        """The first deployment of ``sim.toml``, or else its ``verify`` paths. Raises BadInput."""
        if project.deployments:
            first_name = next(iter(project.deployments))
            return self._checked_deployment(first_name, project)
        if not project.verify:
            raise BadInput("Name what you deploy.", next_step="a PATH, or a deployment: sim docs deployments")
        return replace(self, paths=project.verify, units=self.units or project.units).for_target_of(project)

    def _checked_deployment(self, name: str, project: Project) -> Sources:
        """The sources of that deployment. Raises BadInput if a file is missing, or an option contradicts it."""
        deployment = project.deployments[name]
        deployment.require_files()
        if self.release != DEFAULT_RELEASE:
            raise BadInput(f"The deployment {name} names its own releases.", next_step="omit --release")
        return self._of_deployment(deployment, project)

    def _of_deployment(self, deployment: NamedDeployment, project: Project) -> Sources:
        named = Named(
            name=deployment.name,
            releases=deployment.releases,
            namespace=deployment.namespace,
            variables=deployment.variables,
            only=deployment.only,
        )
        project_file = project.file and Path(os.path.relpath(project.file))
        return replace(self, paths=deployment.paths, named=named, project_file=project_file).for_target_of(project)

    def named_deployments(self) -> dict[str, Sources]:
        """Returns each deployment of the ``sim.toml`` that has this one, with the same options. Raises BadInput."""
        if not self.project_file or not self.project_file.is_file():
            return {}
        project = read_project(self.project_file)
        if project is None:
            return {}
        return {name: self._of_deployment(deployment, project) for name, deployment in project.deployments.items()}

    def moved(self, new_place: Callable[[Path], Path]) -> Sources:
        """Returns the same sources in a copy of their files, without those that the copy lacks."""

        def in_the_copy(paths: Sequence[Path]) -> tuple[Path, ...]:
            return tuple(path for path in map(new_place, paths) if path.exists())

        releases = []
        for release in self.named.releases:
            chart = new_place(release.chart)
            value_files = {name: new_place(file) for name, file in release.value_files.items()}
            if chart.exists() or release.remote:
                values = in_the_copy(release.values)
                releases.append(replace(release, chart=chart, values=values, value_files=value_files))
        return replace(
            self,
            paths=in_the_copy(self.paths),
            values=in_the_copy(self.values),
            base=new_place(self.base),
            named=replace(self.named, releases=tuple(releases)),
            project_file=self.project_file and new_place(self.project_file),
        )

    def command(self) -> str:
        """The command line that verifies them."""
        words = list(self.arguments)
        for file in self.values:
            words += ["--values", str(file)]
        if self.release != DEFAULT_RELEASE:
            words += ["--release", self.release]
        if self.namespace:
            words += ["--namespace", self.namespace]
        for unit in self.units:
            words += ["--unit", unit]
        if self.only:
            words += ["--part", ",".join(self.only)]
        return f"sim verify {shlex.join(words)}"

    def read(self) -> list[Unit]:
        """Reads the chosen units. The first is the one for the live steps.

        Raises BadInput for a wrong argument, not for what does not build.
        """
        return chosen(self.all_units(), self.units)

    def read_like(self, others: Sequence[Unit]) -> list[Unit]:
        """Reads the units for a comparison with ``others``: those of the same names first, in the same order."""
        units = self.all_units()
        available_names = [unit.name for unit in units]
        names = [unit.name for unit in others if unit.name in available_names]
        if names and not self.units:
            names += available_names
        return chosen(units, names)

    def all_units(self) -> list[Unit]:
        """Reads all units, whichever are chosen."""
        self._learn_secrets_of_settings()
        charts = ChartOptions(
            self.values,
            self.release,
            lambda: program_path("helm"),
            self.settings,
            pull=self.pull,
            may_download=self.may_download,
            capabilities=self._capabilities,
        )
        return find_units(self.paths, charts, self.namespace or self.named.namespace, self.base, named=self.named)

    def _capabilities(self) -> Capabilities:
        """A target's file is not committed, so not everybody has it. Step 1 says if it is unusable."""
        if self.target_file is None:
            return Capabilities()
        from sim.manifests.target.reading import saved_cluster  # noqa: PLC0415 - only a target needs it

        try:
            return saved_cluster(self.target_file).capabilities
        except BadInput:
            return Capabilities()

    def _learn_secrets_of_settings(self) -> None:
        """Registers the secrets among ``--set`` and the deployment's variables for redaction.

        They also fill in the placeholders of plain manifests, and the report's commands repeat them.
        """
        GATE.learn_names([self.named.name])
        learn_named_values(values_of_setting("--set", setting) for setting in self.settings)
        variables = []
        for setting in self.settings:
            name, _, value = setting.partition("=")
            variables.append((name, value))
        for name, value in (*variables, *self.named.variables.items()):
            if "." not in name:  # a dotted name is the path of a chart's value
                GATE.learn(secrets_of_setting(name, value))


def _refuse_missing_paths(paths: Sequence[str], project: Project) -> None:
    """Raises BadInput for a path that does not exist: it may be a deployment's name, misspelt or misplaced."""
    for path in paths:
        if os.path.lexists(path):
            continue
        if path in project.deployments:
            raise BadInput(f"The deployment {path} is complete by itself.", next_step="name nothing beside it")
        hint = suggest(path, project.deployments)
        raise BadInput(f"{path}: no such file or folder, and no deployment of {project.file}{hint}")
