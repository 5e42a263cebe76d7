"""Nothing in sim's own process needs Linux, and sim accepts the commands that it advises."""

import ast
import re
from functools import cache
from pathlib import Path

import click
import pytest

from sim.cli.app import cli

_ROOT = Path(__file__).parents[2]
_IN_CONTAINERS = re.compile(r"/(on_host|in_pod|services)/|program\.py|packet_delay\.py")
_OF_LINUX = re.compile(r"^/(proc|sys)(/|$)")
_EXCEPTIONS = {
    "sim/clock.py": "does without",
    "sim/backends/containers/diagnosis/apparmor.py": "does without",
    "sim/backends/containers/data/snapshot_file.py": "only with O_TMPFILE",
    "sim/backends/containers/diagnosis/provision.py": "installs on Debian alone",
    "sim/backends/kubernetes/platform/view.py": "a path in a pod",
}
_GNU_ONLY = re.compile(
    r"\bsed -i |\bgrep -\w*P|\bdate -d|\bstat -c|\bbase64 -w|\bxargs -d|\bxdg-open|^timeout ", re.MULTILINE
)


@cache
def _texts():
    """Each string of the source with its file. X stands for a value in an f-string."""
    found = []
    for path in (*_ROOT.glob("sim/**/*.py"), *_ROOT.glob("scenarios/**/*.py")):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.JoinedStr | ast.Constant):
                parts = (
                    part.value if isinstance(part, ast.Constant) else "X" for part in getattr(node, "values", [node])
                )
                found.append((str(path.relative_to(_ROOT)), "".join(map(str, parts))))
    return found


def test_only_programs_in_containers_read_the_kernels_files():
    reading = {file for file, text in _texts() if _OF_LINUX.match(text) and not _IN_CONTAINERS.search(file)}
    assert reading == set(_EXCEPTIONS)


def test_the_manuals_commands_need_no_gnu_option():
    for page in (_ROOT / "README.md", *_ROOT.glob("docs/**/*.md")):
        commands = re.findall(r"^```sh\n(.*?)^```", page.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)
        assert not _GNU_ONLY.findall("".join(commands)), page


def _unknown_options(text):
    """Of each command in the text, as far as its options follow one another."""
    for names, options in re.findall(r"\bsim((?: [\w/-]+?){1,3}?)((?: --[a-z][a-z-]*(?: [A-Z0-9]\w*)?)+)", text):
        command = cli
        for name in names.split():
            if isinstance(command, click.Group):
                command = command.get_command(click.Context(command), name)
        if command and not command.context_settings.get("ignore_unknown_options"):
            known = {flag for option in command.params for flag in (*option.opts, *option.secondary_opts)}
            yield from set(re.findall(r"--[a-z-]+", options)) - known - {"--help"}


@pytest.mark.parametrize(
    ("text", "unknown"), [("sim cluster up --stack X", []), ("sim cluster up --stak X", ["--stak"])]
)
def test_an_unknown_option_is_noticed(text, unknown):
    assert list(_unknown_options(f"Try: {text}, then look.")) == unknown


def test_each_advised_command_has_its_options():
    assert [(file, text) for file, text in _texts() if any(_unknown_options(text))] == []
