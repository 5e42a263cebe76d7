"""What a developer and CI run. Each session sets up all it needs, the container engine included."""

from __future__ import annotations

import os
import shutil
import sysconfig
import tempfile
import time
import xml.etree.ElementTree as ET
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import nox
from nox.command import CommandFailed

nox.needs_version = ">=2024.10.9"
nox.options.sessions = ["tests"]
nox.options.default_venv_backend = "uv|virtualenv"  # uv installs in a tenth of the time
nox.options.reuse_existing_virtualenvs = True


# Two at a time on any machine: each may have a whole platform's servers to itself.
_SIDE_BY_SIDE = ("--numprocesses=2", "--dist=loadgroup")
# One more than CI has cores: these tests wait for threads and child processes a fifth of their time.
# In the given order: pytest-xdist would leave the files with one test for last, and one of those is the longest.
_PURE_SIDE_BY_SIDE = ("--numprocesses=3", "--dist=loadgroup", "--no-loadscope-reorder")
_ON_SERVERS = Path("tests/docker")
_SMOKE = _ON_SERVERS / "smoke"
# The smoke tests mostly wait for servers, and leave a core to these. Their time is simulated, so no load disturbs them.
_BESIDE_SMOKE = ("tests/fake/failover", "tests/fake/isolation")
_STAGES = {
    "images": "images",
    "style": "style",
    "types": "types",
    "layers": "layers",
    "pure": "pure and in-memory tests",
    "simulated": "failover and isolation in memory",
    "smoke": "smoke tests on real servers",
}
_GATE = "gate"
_KEPT_RUNS = Path("reports/tests/runs")
# Only the long tests need any of these, and pytest would rewrite hundreds of their modules in each fresh clone.
_FEWER_PLUGINS = ("-pno:schemathesis", "-pno:anyio", "-pno:locust")
# Outside the clone, so that a fresh clone on a warm machine analyses only the source that has changed.
_CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "sim")
_LOCK_FILE = "constraints.txt"
_IN_CONTAINERS = (
    "sim/faults/packet_delay.py",
    "sim/engine/on_host/",
    "sim/stacks/loop_disks/program.py",
    "sim/cluster/probing/in_pod/",
    "sim/services/prober/",
)


def _optimised_python() -> str | None:
    """The system's build of this Python version if this one is not optimised, as pyenv's are not; else None.

    The tests take a fifth less CPU time on it. Its headers are needed where a library has no wheel.
    """
    name = f"python{sysconfig.get_python_version()}"
    program, header = Path("/usr/bin", name), Path("/usr/include", name, "Python.h")
    optimised = "--enable-optimizations" in (sysconfig.get_config_var("CONFIG_ARGS") or "")
    return str(program) if not optimised and program.exists() and header.exists() else None


def _install(session: nox.Session, package: str = ".[tests,lint,services]") -> None:
    # Some containers' environment forbids to keep bytecode: then each of the hundreds of sim commands that tests start
    # would compile sim anew.
    session.env["PYTHONDONTWRITEBYTECODE"] = ""
    session.env["HYPOTHESIS_STORAGE_DIRECTORY"] = str(_CACHE / "hypothesis")  # it parses every module for constants
    _install_locked(session, "-e", package)


def _install_locked(session: nox.Session, *packages: str) -> None:
    """The lock file's versions, also of what builds a package; each installer ignores the other's variable."""
    for_builds = dict.fromkeys(("UV_BUILD_CONSTRAINT", "PIP_BUILD_CONSTRAINT"), _LOCK_FILE)
    # Most of the libraries' modules are never imported, and to compile them takes longer than to install them.
    session.install("-q", "--no-compile", "--constraint", _LOCK_FILE, *packages, env=for_builds)


def _provision(session: nox.Session) -> None:
    """An engine and the documented servers' images; both are kept and reused where they are present."""
    session.run("sim", "doctor", "--provision")
    session.run("sim", "images", "ensure")


def _why_no_stack(session: nox.Session) -> str:
    """Installs the engine where it can. Returns the doctor's findings if no stack can run even so; else nothing."""
    with tempfile.TemporaryFile("w+", encoding="utf-8") as output:
        is_fit = True
        try:
            session.run("sim", "doctor", "--provision", stdout=output, stderr=None)
        except CommandFailed:
            is_fit = False
        output.seek(0)
        findings = f"sim doctor found:\n{output.read().rstrip()}"
    session.log(findings)
    return "" if is_fit else findings


def _install_browser(session: nox.Session) -> None:
    """For the tests of the live page. Where it cannot be installed, they are skipped with the reason."""
    if shutil.which("chromedriver") or not shutil.which("apt-get") or os.geteuid() != 0:
        return
    session.run("apt-get", "-qq", "update", external=True)
    install = ("apt-get", "-qq", "install", "--yes", "--no-install-recommends", "chromium", "chromium-driver")
    # Ubuntu has these only as snaps.
    session.run(*install, external=True, silent=True, success_codes=(0, 100))


@nox.session
def verify(session: nox.Session) -> None:
    """The main job: engine, images, stack, scenarios, report, teardown. ``-- --full`` runs every scenario.

    ``--jobs 2`` behind it rehearses on two stacks at once, and ``--shard 2/4`` runs the second part of four.
    ``-- PATH… [OPTIONS]`` verifies your own manifests instead.
    """
    _install(session, ".")
    arguments = list(session.posargs)
    if arguments and Path(session.invoked_from, arguments[0]).exists():
        session.run("sim", "doctor", "--provision")
        with session.chdir(session.invoked_from):
            session.run("sim", "verify", *arguments)
        return
    essential = [] if "--full" in arguments else ["--essential"]
    run = ["run", *essential, *(argument for argument in arguments if argument != "--full")]
    if _why_no_stack(session):  # the run gets the images that it needs, and no others
        session.error("nothing was verified, because no stack can run here")
    session.run("sim", *run)


@nox.session(python=_optimised_python())
def tests(session: nox.Session) -> None:
    """Lint, types, layers, the pure and in-memory tests, and smoke tests on one real stack and one real cluster.

    ``-- ARGS`` go to pytest alone.
    """
    _install(session)
    if session.posargs:
        session.run("pytest", *session.posargs)
        return
    stages = _Stages()
    if why_no_stack := _why_no_stack(session):
        session.warn("The smoke tests on real servers cannot run here. All other tests follow.")
        stages.outcomes |= dict.fromkeys(("images", "smoke"), "COULD NOT RUN")
    try:
        _run_stages(session, stages, on_servers=not why_no_stack)
    finally:
        if why_no_stack:
            session.warn(why_no_stack)
        session.log(stages.table())
    if why_no_stack:
        session.error("incomplete: no test failed, but none ran on real servers")


@nox.session(python=["3.11", "3.14"], venv_backend="micromamba|uv|virtualenv")
def pythons(session: nox.Session) -> None:
    """The pure and the smoke tests on the oldest and the newest Python. An exception in a finaliser fails them."""
    _install(session)
    strict = (*_FEWER_PLUGINS, "-Werror::pytest.PytestUnraisableExceptionWarning")
    if session.posargs:
        session.run("pytest", *strict, *session.posargs)
        return
    _provision(session)
    session.run("pytest", *strict, *_PURE_SIDE_BY_SIDE, "tests/unit")
    session.run("pytest", *strict, str(_SMOKE))


class _Stages:
    """The outcome and the duration of each stage of ``tests``."""

    def __init__(self) -> None:
        self.outcomes = dict.fromkeys(_STAGES, "not run")
        self._durations: dict[str, str] = {}

    def run(self, name: str, work: Callable[[], object]) -> object:
        began_s, self.outcomes[name] = time.monotonic(), "interrupted"
        try:
            output = work()
        except CommandFailed:
            self.outcomes[name] = "FAILED"
            raise
        finally:
            self._durations[name] = f"{time.monotonic() - began_s:.0f} s"
        self.outcomes[name] = "passed"
        return output

    def table(self) -> str:
        rows = (f"  {_STAGES[name]:<34}{self._durations.get(name, ''):>6}  {self.outcomes[name]}" for name in _STAGES)
        return "\n".join(("Results:", *rows))


def _run_stages(session: nox.Session, stages: _Stages, *, on_servers: bool) -> None:
    """Runs the stages of ``tests`` until one fails. Those that leave a core idle go in pairs."""

    def run_tests(name: str, *arguments: str, silent: bool = False) -> object:
        pytest = partial(session.run, "pytest", *_FEWER_PLUGINS, _junit(name), *arguments, silent=silent)
        output = stages.run(name, pytest)
        total, skipped = _count_tests(name)
        stages.outcomes[name] = f"{total - skipped} passed, {skipped} skipped"
        return output

    with ThreadPoolExecutor() as background:
        ensure = partial(session.run, "sim", "images", "ensure", silent=True)
        images = background.submit(stages.run, "images", ensure) if on_servers else None
        stages.run("style", partial(_check_style, session))
        stages.run("types", partial(_check_types, session))
        stages.run("layers", partial(session.run, "lint-imports"))
    if images:
        images.result()
    without_those = [f"--ignore={folder}" for folder in _BESIDE_SMOKE]
    run_tests("pure", *_PURE_SIDE_BY_SIDE, "tests/unit", "tests/fake", *without_those)
    with ThreadPoolExecutor() as background:
        simulated = background.submit(run_tests, "simulated", *_BESIDE_SMOKE, silent=True)
        if on_servers:
            run_tests("smoke", str(_SMOKE))
    session.log(simulated.result())


def _count_tests(*names: str) -> tuple[int, int]:
    """The number of tests in these JUnit files, and of the skipped ones among them."""
    cases = [case for name in names for case in ET.parse(_junit_file(name)).iter("testcase")]  # noqa: S314 - pytest's
    return len(cases), sum(case.find("skipped") is not None for case in cases)


@nox.session
def integration(session: nox.Session) -> None:
    """The long tests on real servers. ``-- gate`` tries each promise to users once, and ``-- GROUP…`` some groups.

    ``-- --part=N`` runs one part of at most an hour, and ``-- --not-passed`` what has not passed at this commit.
    """
    selection = _selection(session, session.posargs)
    _install(session)
    _provision(session)
    if _GATE in session.posargs:
        _run_marked(session, selection, _GATE)
        return
    if selection[-1] == str(_ON_SERVERS) and "--not-passed" not in selection:
        selection.append(f"--ignore={_SMOKE}")  # nox -s tests runs it
    _install_browser(session)
    passes = {"integration": (*_SIDE_BY_SIDE, "-m", "not alone"), "integration-alone": ("-m", "alone")}
    _run_long_tests(session, selection, passes)


def _selection(session: nox.Session, arguments: Sequence[str]) -> list[str]:
    """Pytest's arguments for these options and groups; the paths come last."""
    options = [argument for argument in arguments if argument.startswith("-")]
    groups = [argument for argument in arguments if not argument.startswith("-") and argument != _GATE]
    if _GATE in arguments:
        options += ["-m", _GATE]
    paths = [path for group in groups for path in _paths_of(session, group)]
    return [*options, *(paths or [str(_ON_SERVERS)])]


def _run_marked(session: nox.Session, selection: Sequence[str], mark: str) -> None:
    """A skipped test fails it: its promise went untested."""
    passes = {mark: (*_SIDE_BY_SIDE, "-m", f"{mark} and not alone"), f"{mark}-alone": ("-m", f"{mark} and alone")}
    if skipped := _run_long_tests(session, selection, passes):
        session.error(f"{skipped} of the tests marked {mark} were skipped. The reasons are above.")


def _run_long_tests(session: nox.Session, selection: Sequence[str], passes: Mapping[str, Sequence[str]]) -> int:
    """Runs pytest once for each pass, and returns the number of skipped tests. Fails unless some test has run."""
    failed = []
    for name, options in passes.items():
        Path(_junit_file(name)).unlink(missing_ok=True)  # with an option such as --help, pytest writes no new one
        try:
            # Exit code 5: the selection has no test for this pass.
            session.run("pytest", *selection, *options, _junit(name), success_codes=(0, 5))
        except CommandFailed:  # after an hour's wait, one failure must not hide the other pass's results
            failed.append(name)
    if failed:
        session.error(f"pytest failed in {' and '.join(failed)}: see its output above")
    total, skipped = _count_tests(*(name for name in passes if Path(_junit_file(name)).exists()))
    if skipped == total:
        session.error("No test has run: the selection is empty, or all of it was skipped.")
    return skipped


def _paths_of(session: nox.Session, group: str) -> list[str]:
    """A group is a folder of tests/docker, or the files in those whose names begin alike."""
    folders = [path for path in sorted(_ON_SERVERS.iterdir()) if any(path.glob("test_*.py"))]
    files: list[Path] = []
    for folder in folders:
        if not (folder / "conftest.py").exists():  # otherwise its tests share a stack
            files += sorted(folder.glob("test_*.py"))
    places = {path.stem.removeprefix("test_"): str(path) for path in (*files, *folders)}
    if Path(places.get(group, "")) in folders:
        return [places[group]]
    found = [path for name, path in places.items() if name == group or name.startswith(f"{group}_")]
    if not found:
        known = dict.fromkeys(name.partition("_")[0] for name in places)
        session.error(f"There is no group {group!r}. The groups: {', '.join((_GATE, *known))}.")
    return found


def _junit(name: str) -> str:
    return f"--junitxml={_junit_file(name)}"


def _junit_file(name: str) -> str:
    return f"reports/tests/{name}.xml"


@nox.session
def results(session: nox.Session) -> None:
    """Lists the long tests that have not passed at this commit, and fails if there are any. Selects as integration."""
    selection = _selection(session, session.posargs)
    _install(session)
    session.run("python", "-m", "tests.integration", "results", *selection)


@nox.session
def parts(session: nox.Session) -> None:
    """Lists the parts of the long tests, with their durations."""
    _install(session)
    session.run("python", "-m", "tests.integration", "parts")


@nox.session
def durations(session: nox.Session) -> None:
    """Updates the long tests' recorded durations from this clone's results.

    ``-- FOLDER…`` updates the scenarios' measured durations instead, from folders of ``sim run``.
    """
    _install(session)
    module = "tests.recordings" if session.posargs else "tests.integration"
    session.run("python", "-m", module, "durations", *session.posargs)


@nox.session
def record(session: nox.Session) -> None:
    """Runs the tests marked ``recorded`` and the main job, and records their folders for the pure tests to judge again.

    ``-- [NAME=]FOLDER…`` records folders that exist instead. ``-- --pin`` only pins today's verdicts anew.
    """
    _install(session)
    recorder = ("python", "-m", "tests.recordings")
    if session.posargs:
        session.run(*recorder, *(["pin"] if session.posargs == ["--pin"] else ["add", *session.posargs]))
        return
    _provision(session)
    shutil.rmtree(_KEPT_RUNS, ignore_errors=True)
    _run_marked(session, [str(_ON_SERVERS)], "recorded")
    for file in Path("tests/recordings").glob(f"{_GATE}-*"):  # or the run of a test that is gone would stay
        file.unlink()
    session.run(*recorder, "add", *map(str, sorted(_KEPT_RUNS.iterdir())))
    session.run("sim", "run", "--essential")
    session.run(*recorder, "add", "main-job=reports/latest")


@nox.session
def engine(session: nox.Session) -> None:
    """The main job on Debian 13's Docker with the containerd image store: a throw-away engine, new images.

    Needs root. ``-- ARGS`` replace ``--essential``.
    """
    _install(session)
    beside_it = ("python", "-m", "tests.docker.hosts.throwaway_engine", "--debian=trixie", "--packages", "--")
    job = 'sim doctor --provision && exec sim run "$@"'
    session.run(*beside_it, "sh", "-c", job, "sh", *(session.posargs or ["--essential"]))


@nox.session
def guest(session: nox.Session) -> None:
    """Boots Debian 13 under QEMU, and uses sim there as a non-root user. Needs root; ``-- ARGS`` go to pytest."""
    _install(session)
    session.run("sim", "doctor", "--provision")
    session.run("pytest", *_FEWER_PLUGINS, _junit("guest"), "tests/guest", *session.posargs)


@nox.session
def lint(session: nox.Session) -> None:
    """Style and formatting."""
    _install(session)
    _check_style(session)


def _check_style(session: nox.Session) -> None:
    session.run("ruff", "check", ".")
    session.run("ruff", "format", "--check", ".")


@nox.session
def types(session: nox.Session) -> None:
    """Strict types."""
    _install(session)
    _check_types(session)


def _check_types(session: nox.Session) -> None:
    session.run("mypy", "--platform=linux", f"--cache-dir={_CACHE / 'mypy'}")
    for_macos = ("mypy", "--platform=darwin", "--no-error-summary", f"--cache-dir={_CACHE / 'mypy-darwin'}")
    findings = str(session.run(*for_macos, silent=True, success_codes=(0, 1)) or "").splitlines()
    if needing_linux := "\n".join(line for line in findings if not line.startswith(_IN_CONTAINERS)):
        session.warn(needing_linux)
        raise CommandFailed("sim's own process must also run on macOS")


@nox.session
def layers(session: nox.Session) -> None:
    """Imports go one way."""
    _install(session)
    session.run("lint-imports")


@nox.session
def bench(session: nox.Session) -> None:
    """Ratios side by side in one run; the table is kept in reports/."""
    _install(session)
    _provision(session)
    _install_locked(session, "aio-pika")  # compared with what the services use
    session.run("sim", "images", "ensure", "compose")
    session.run("python", "-m", "tests.bench", *session.posargs)


@nox.session(python=_optimised_python())
def mutations(session: nox.Session) -> None:
    """Lists the changes to the verdict's conditions that no quick test notices. ``-- PATH…`` narrows it."""
    _install(session)
    _install_locked(session, "mutmut")
    session.run("python", "-m", "tests.mutations", *session.posargs)


@nox.session
def lock(session: nox.Session) -> None:
    """Brings constraints.txt in line with pyproject.toml. ``-- --upgrade`` or ``-- -P NAME`` raises versions."""
    _install_locked(session, "uv")
    wanted = ("pyproject.toml", "--all-extras", "--group=tools", "--universal", "--python-version=3.11")
    written = (f"--output-file={_LOCK_FILE}", "--no-annotate", "--custom-compile-command=nox -s lock")
    session.run("uv", "pip", "compile", "--quiet", *wanted, *written, *session.posargs)


@nox.session
def docs(session: nox.Session) -> None:
    """Derived files: the Compose project, the services' contract, and the reference's tables and thresholds."""
    _install(session)
    session.run("sim", "render", "compose", "compose")
    session.run("sim", "render", "contract", "compose")
    session.run("python", "-m", "tests.manual")
