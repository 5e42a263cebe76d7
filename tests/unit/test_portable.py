"""Nothing in sim's own process needs Linux, and sim accepts the commands that it advises."""

import ast
import re
import shutil
import subprocess
from functools import cache
from pathlib import Path

import click
import pytest

from sim.cli.app import cli

_ROOT = Path(__file__).parents[2]
_IN_CONTAINERS = re.compile(r"/(on_host|in_pod|tap|services)/|program\.py|packet_delay\.py")
_OF_LINUX = re.compile(r"^/(proc|sys)(/|$)")
_EXCEPTIONS = {
    "sim/faults/sockets.py": "names the files for a command in a pod's network namespace",
    "sim/clock.py": "does without",
    "sim/engine/doctor/apparmor.py": "does without",
    "sim/stacks/saved/snapshot_file.py": "only with O_TMPFILE",
    "sim/engine/doctor/provision.py": "installs on Debian alone",
    "sim/cluster/pods/view.py": "a path in a pod",
}
_GNU_ONLY = re.compile(
    r"\bsed -i |\bsed -z|\bsha256sum\b|\bnproc\b|\bhead -n -|"
    r"\bgrep -\w*P|\bdate -d|\bstat -c|\bbase64 -w|\bxargs -d|\bxdg-open|^timeout ",
    re.MULTILINE,
)
_FENCED = re.compile(r"^ *```(sh|bash|shell|console)\n(.*?)^ *```", re.DOTALL | re.MULTILINE)
_PROMPTED = re.compile(r"^\$ (.*)", re.MULTILINE)
_HARMLESS = re.compile(r"\$[?!]|(?<!\S)\[ .*? \]|shards/\*/latest")
"""The last is a pattern that is meant to match files."""
_MODIFIED = re.compile(r"\$\w+(?::[aAcehlPqQrstu]|\[)")
_INLINE = re.compile(r"`((?:sim|nox|pip|pytest|kubectl|docker|git|curl) [^`\n]+)`")
_TRAP = re.compile(r"(?<!\S)#.*|\S*[\[*?]\S*|!|(?<!\S)=\w+")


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


@cache
def _blocks():
    """Each block of commands in the manual, with its page."""
    found = []
    for page in (*_ROOT.glob("*.md"), *_ROOT.glob("compose/*.md"), *_ROOT.glob("docs/**/*.md")):
        for language, block in _FENCED.findall(page.read_text(encoding="utf-8")):
            found.append((page.name, block if language != "console" else "\n".join(_PROMPTED.findall(block))))
    return found


def _zsh_traps(commands):
    """Where interactive zsh differs from bash: comments, patterns without a match, history, ``$A:s``, splitting."""
    bare = _HARMLESS.sub("", _outside_quotes(commands))
    split = [name for name in re.findall(r"""\b(\w+)=["'][^"'\n]* """, commands) if re.search(rf"\${name}\b", bare)]
    return [*_TRAP.findall(bare), *_MODIFIED.findall(commands), *split]


def _outside_quotes(commands):
    """Of a text in double quotes only ``!`` stays, and the commands that it has."""
    kept, open_ones = "", ["("]
    for token in re.findall(r"(?s)\\.|\$\(|.", commands):
        inside = open_ones[-1]
        if token.startswith("\\") or (inside == "'" and token != "'"):
            continue
        if token == {"(": ")"}.get(inside, inside):
            open_ones.pop()
        elif token == "$(" or (inside == "(" and token in "\"'("):
            open_ones.append(token[-1])
        elif inside == "(" or token == "!":
            kept += token
    return kept


@pytest.mark.parametrize(
    ("trap", "twin"),
    [
        ("sim up  # the shop's", "sim up 'a # b'"),
        ("# first\nsim up", "curl http://shop/#top"),
        ("pip install .[tests]", "pip install '.[tests]'"),
        ("sim up [--only auth]", "[ -e stop ] || sim up"),
        ("curl $URL/products?limit=3", 'curl "$URL/products?limit=3"; echo $?'),
        ("sim run isolation/*", "sim judge shards/*/latest"),
        ('echo "done!now"', "kill $!"),
        ('echo "$REGION:s3"', 'echo "${REGION}:s3" "$HOST:80"'),
        ("echo =sim", "A=sim"),
        ('echo "$(kubectl get -o jsonpath={.items[0]})"', """echo "$(kubectl get -o jsonpath='{.items[0]}')" """),
        ('RUN="sim run"; $RUN', 'RUN=(sim run); "${RUN[@]}"'),
    ],
)
def test_a_trap_of_zsh_is_noticed(trap, twin):
    assert _zsh_traps(trap)
    assert _zsh_traps(twin) == []


def test_commands_within_the_manuals_sentences_have_no_trap_of_zsh():
    texts = [page.read_text(encoding="utf-8") for page in (_ROOT / "README.md", *_ROOT.glob("docs/**/*.md"))]
    assert [command for text in texts for command in _INLINE.findall(text) if _zsh_traps(command)] == []


def test_the_manuals_commands_can_be_pasted_on_a_mac():
    assert [(page, found) for page, block in _blocks() if (found := _zsh_traps(block) + _GNU_ONLY.findall(block))] == []


@pytest.mark.skipif(not shutil.which("zsh"), reason="zsh is not installed")
def test_zsh_parses_the_manuals_commands():
    def parses(block):
        return subprocess.run(["zsh", "-fnc", block], capture_output=True, check=False).returncode == 0

    assert not parses("if true; then")
    assert [block for _, block in _blocks() if not parses(block)] == []


def test_no_advised_command_has_a_comment_or_options_in_brackets():
    advised = re.compile(r"(?m)^ *(?:sim|kubectl|kind|docker) [^`\n]* # |\bsim [\w -]+ \[--")
    assert advised.search("  kind load IMAGE  # each")
    assert not advised.search("  kind load IMAGE")
    assert [(file, text) for file, text in _texts() if advised.search(text)] == []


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
