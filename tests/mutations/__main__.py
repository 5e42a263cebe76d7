"""Runs mutmut on a copy of the source, and lists the mutants that no test has noticed."""

from __future__ import annotations

import argparse
import ast
import configparser
import os
import shutil
import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from mutmut.mutation.data import SourceFileMutationData
from mutmut.mutation.diff_apply import get_diff_for_mutant
from mutmut.mutation.mutators import mutation_operators
from mutmut.stats import status_by_exit_code

from tests.mutations.operators import OPERATORS

_SETTINGS = Path(__file__).with_name("mutmut.cfg")
_COPY = Path("build/mutations").absolute()
_SURVIVORS = Path("reports/mutations.txt").absolute()
_NOTICED = frozenset({"killed", "timeout"})


def main() -> None:
    settings = configparser.ConfigParser()
    settings.read(_SETTINGS, encoding="utf-8")
    parser = argparse.ArgumentParser(prog="nox -s mutations --", description=__doc__)
    parser.add_argument("paths", nargs="*", help="files or folders of sim; by default, all that decide a verdict")
    parser.add_argument("--again", action="store_true", help="try only the last run's survivors, on unchanged source")
    parser.add_argument("--jobs", type=int, default=1, help="mutants at a time")
    arguments = parser.parse_args()
    files = []
    for path in arguments.paths or settings["mutmut"]["only_mutate"].split():
        files += _source_files(path) or parser.error(f"{path} has no Python file of sim")
    names = _last_survivors(files) if arguments.again else []
    if arguments.again and not names:
        parser.error(f"{_SURVIVORS} has no survivor in these files")
    _copy_project(settings, files)
    os.chdir(_COPY)
    _run_mutmut(names, arguments.jobs)
    _report(files, names)


def _run_mutmut(names: Sequence[str], jobs: int) -> None:
    from mutmut.__main__ import cli  # noqa: PLC0415 - on import it reads the settings of the current folder

    del sys.modules["tests"]  # pytest must import mutmut's copy
    mutation_operators[:] = OPERATORS
    cli(["run", f"--max-children={jobs}", *names], standalone_mode=False)


def _source_files(pattern: str) -> list[Path]:
    pattern = os.path.relpath(pattern)
    found = Path().glob(f"{pattern}/**/*.py" if Path(pattern).is_dir() else pattern)
    return sorted(file for file in found if file.suffix == ".py" and file.is_relative_to("sim"))


def _last_survivors(files: Sequence[Path]) -> list[str]:
    lines = _SURVIVORS.read_text(encoding="utf-8").splitlines() if _SURVIVORS.exists() else []
    places = tuple(f"{file}:" for file in files)
    return [line.split()[-1] for line in lines if line.startswith(places)]


def _copy_project(settings: configparser.ConfigParser, files: Sequence[Path]) -> None:
    shutil.rmtree(_COPY, ignore_errors=True)
    for folder in ("sim", "tests", *settings["mutmut"]["also_copy"].split()):
        shutil.copytree(folder, _COPY / folder, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy("pyproject.toml", _COPY)
    for file in files:
        (_COPY / file).write_text(_with_undecorated_properties(file.read_text(encoding="utf-8")), encoding="utf-8")
    settings["mutmut"]["only_mutate"] = "\n".join(map(str, files))
    with (_COPY / "setup.cfg").open("w", encoding="utf-8") as copy:
        settings.write(copy)


def _with_undecorated_properties(source: str) -> str:
    """Makes each property call a plain method, since mutmut skips a decorated one. Line numbers stay."""
    lines = source.split("\n")
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef) and list(map(ast.unparse, node.decorator_list)) == ["property"]:
            getter = f"{node.name} = property(lambda self: self.get_{node.name}())"
            decorator = node.decorator_list[0].lineno - 1
            lines[decorator] = lines[decorator].replace("@property", getter)
            lines[node.lineno - 1] = lines[node.lineno - 1].replace("def ", "def get_")
    return "\n".join(lines)


def _report(files: Sequence[Path], only: Sequence[str]) -> None:
    """Prints each file's counts, and writes the survivors, with those that a Ctrl-C has left untried."""
    lines = []
    total = Counter()
    for file in files:
        mutants = SourceFileMutationData(path=file)
        mutants.load()
        tried = {name: code for name, code in mutants.exit_code_by_key.items() if not only or name in only}
        statuses = {name: status_by_exit_code[code] for name, code in tried.items()}
        for name, status in statuses.items():
            if status not in _NOTICED:
                lines.append(f"{file}:{mutants.source_span_by_key[name].start_line}: {status}: {name}")
                lines += [line for line in get_diff_for_mutant(name, path=file).split("\n") if line.startswith("+ ")]
        total.update(statuses.values())
        if statuses:
            print(f"{file}: {_in_words(Counter(statuses.values()))}")
    _SURVIVORS.write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
    print(f"{total.total()} mutants: {_in_words(total)}. The survivors are in {_SURVIVORS}.")


def _in_words(counts: Counter[str]) -> str:
    return ", ".join(f"{count} {status}" for status, count in sorted(counts.items()))


if __name__ == "__main__":
    main()
