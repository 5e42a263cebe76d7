"""Reads the names that a user manual shows, and finds each in today's product."""

from __future__ import annotations

import ast
import inspect
import json
import re
import typing
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from pathlib import Path

import click

from sim.checks.run_rules import RUN_RULES
from sim.cli.app import cli
from sim.cli.docs import pages
from sim.scenario import Evidence, ScenarioContext
from sim.scenarios import SCENARIOS
from sim.testing.faults import Faults
from sim.testing.linked_platform import platform
from sim.testing.platform import Platform, Service
from sim.verify.checks.rules import rules_by_name
from sim.verify.drills.table import DRILLS

ROOT = Path(__file__).parents[3]
Manual = Mapping[str, str]
"""The text of each file, by its path in the repository."""
Found = Iterator[tuple[str, bool]]
"""Each name that is shown, and whether it exists."""

_FENCED = re.compile(r"^```(\w*)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
_COMMAND_LINE = re.compile(r"^(?:\$ |- |[\w -]+: )?(?:[A-Z_]+=\S+ )*sim ([a-z].*)", re.MULTILINE)
_END_OF_COMMAND = re.compile(r" (?:#|\||&&|--|>|<) |;|  ")
_QUOTED = re.compile(r"""'[^']*'|"[^"]*"|<\(.*?\)""")
_HELP = "docs/reference/commands.md"
_OPTION_IN_HELP = re.compile(r"^  (-\S.*?)(?:  |$)", re.MULTILINE)
_OPTION = re.compile(r"(?<![\w-])--?[a-z][\w-]*")


def is_of_the_user_manual(path: str) -> bool:
    if path.startswith("compose/"):
        return path.endswith(".md")
    return path == "README.md" or (path.startswith("docs/") and path != "docs/architecture.md")


def _pages(manual: Manual) -> Iterator[str]:
    return (text for path, text in manual.items() if path.endswith(".md"))


def _code_spans(page: str) -> list[str]:
    return re.findall(r"`([^`]+)`", _FENCED.sub("", page).replace("\n", " "))


def _subcommand(command: click.Command, name: str) -> click.Command | None:
    return command.get_command(click.Context(command), name) if isinstance(command, click.Group) else None


def _options_of(command: click.Command) -> dict[str, click.Parameter | None]:
    options = {name: parameter for parameter in command.params for name in (*parameter.opts, *parameter.secondary_opts)}
    return {"-h": None, "--help": None, **options}


def _resolve(words: list[str]) -> Found:
    """Follows the words after ``sim`` through its commands, their options and the choices of those."""
    command: click.Command | None = cli
    path = "sim"
    while words and isinstance(command, click.Group) and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        path += f" {words[0]}"
        command = _subcommand(command, words.pop(0))
        yield path, command is not None
    if command is None:
        return
    if path == "sim docs" and words and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        yield f"sim docs {words[0]}", words[0] in {*pages(ROOT), *rules_by_name(), *RUN_RULES}
    options = _options_of(command)
    for word, following in zip(words, [*words[1:], ""], strict=False):
        option, _, value = word.partition("=")
        if not _OPTION.fullmatch(option):
            continue
        if option not in options and command.context_settings.get("ignore_unknown_options"):
            return  # the rest is for another program
        yield f"{path} {option}", option in options
        choices = getattr(getattr(options.get(option), "type", None), "choices", None)
        for choice in re.findall(r"[a-z][a-z-]*", value or following) if choices else ():
            yield f"{option} {choice}", choice in choices


def commands(manual: Manual) -> Found:
    """Those of examples and sentences, and each option in the help that the reference prints."""
    for page in _pages(manual):
        blocks = [text for language, text in _FENCED.findall(page) if language in {"sh", "console", "yaml"}]
        for code in (*blocks, *_code_spans(page)):
            for line in _COMMAND_LINE.findall(code.replace("\\\n", "")):
                yield from _resolve(_END_OF_COMMAND.split(_QUOTED.sub("TEXT", line))[0].split())
    for heading, help_text in re.findall(r"^#+ sim (.*)\n```text\n([^`]*)", manual.get(_HELP, ""), re.MULTILINE):
        yield from _resolve(heading.split())
        for usage in _OPTION_IN_HELP.findall(help_text[help_text.find(":\n  -") :]):
            for option in _OPTION.findall(usage.partition(" [")[0]):
                yield from _resolve([*heading.split(), option, *re.findall(r"\[(\S+)\]", usage)])


def _keys(schema: object, definitions: Mapping[str, object], path: str = "", depth: int = 0) -> Iterator[str]:
    """Each key of a JSON Schema as a dotted path, and each value that it allows by name."""
    if not isinstance(schema, dict) or depth > 20:
        return
    if "$ref" in schema:
        yield from _keys(definitions[schema["$ref"].rpartition("/")[2]], definitions, path, depth + 1)
    for name, inner in schema.get("properties", {}).items():
        yield f"{path}.{name}"
        yield from _keys(inner, definitions, f"{path}.{name}", depth + 1)
    yield from (f"{path}={value}" for value in schema.get("enum", ()))
    alternatives = [inner for keyword in ("anyOf", "oneOf", "allOf") for inner in schema.get(keyword, ())]
    for inner in (*alternatives, schema.get("items"), schema.get("additionalProperties")):
        yield from _keys(inner, definitions, path, depth + 1)


def _keys_in(text: str) -> set[str]:
    schema = json.loads(text)
    return set(_keys(schema, schema.get("$defs") or schema.get("definitions") or {}))


def settings(manual: Manual) -> Found:
    """The keys of sim.toml, sim-accepted.yaml and a topology. Another test holds today's schemas to the code."""
    for path, text in manual.items():
        if path.endswith(".schema.json"):
            existing = _keys_in((ROOT / path).read_text(encoding="utf-8"))
            name = Path(path).name.removesuffix(".schema.json")
            yield from ((f"{name}{key}", key in existing) for key in _keys_in(text))


@cache
def _words_of_the_source() -> frozenset[str]:
    files = (*ROOT.glob("sim/**/*.py"), *ROOT.glob("scenarios/**/*.py"), *ROOT.glob("docs/examples/*.yml"))
    return frozenset(
        word for file in files for word in re.findall(r"SIM_\w+|sim_\w+|--sim-\w+", file.read_text("utf-8"))
    )


def variables_and_fixtures(manual: Manual) -> Found:
    """With the options and ini keys of the pytest plugin."""
    for page in _pages(manual):
        for name in re.findall(r"(?<![\w.-])(?:SIM_[A-Z_]+|sim_[a-z_]+|--sim-[a-z]+)\b(?![-/.]\w|\*)", page):
            yield name, name in _words_of_the_source()


def _python_of(manual: Manual) -> Iterator[str]:
    yield from (text for path, text in manual.items() if path.endswith(".py"))
    for page in _pages(manual):
        yield from (text for language, text in _FENCED.findall(page) if language == "python")


def _has(module: str, name: str) -> bool:
    try:
        return hasattr(import_module(module), name)
    except ImportError:
        return False


def imports(manual: Manual) -> Found:
    """With the file that Locust is given."""
    for code in _python_of(manual):
        for node in ast.walk(ast.parse(code)):
            if isinstance(node, ast.ImportFrom) and (node.module or "").partition(".")[0] == "sim":
                yield from ((f"{node.module}.{alias.name}", _has(node.module, alias.name)) for alias in node.names)
    for page in _pages(manual):
        yield from ((path, (ROOT / path).is_file()) for path in re.findall(r"locust -f (sim/\S+\.py)", page))


def _members(kind: type) -> set[str]:
    assigned = re.findall(r"self\.(\w+) =", inspect.getsource(kind))
    return {*dir(kind), *assigned, *(name for base in kind.__mro__ for name in inspect.get_annotations(base))}


def _first_column(page: str, heading: str) -> Iterator[str]:
    """The names that begin the code spans in the first column of the table with this heading."""
    table = page.partition(f"\n| {heading} |")[2].partition("\n\n")[0]
    for cell in re.findall(r"^\| (.*?) \|", table, re.MULTILINE):
        yield from re.findall(r"`(\w+)", cell)


def members(manual: Manual) -> Found:
    """What a scenario and a test may ask of the objects that sim hands to them."""
    servers = typing.get_type_hints(ScenarioContext, localns={"ClusterUnderTest": object})["servers"]
    owners = {"context": ScenarioContext, "context.servers": servers, "evidence": Evidence}
    for path in ("docs/reference/own-scenarios.md", "docs/reference/faults.md"):
        for owner, kind in owners.items():
            for name in re.findall(rf"\b{re.escape(owner)}\.(\w+)", manual.get(path, "")):
                yield f"{owner}.{name}", name in _members(kind)
    for fixture, kind in {"sim_platform": Platform, "sim_service": Service, "sim_faults": Faults}.items():
        for page in _pages(manual):
            for name in re.findall(rf"\b{fixture}\.(\w+)", page):
                yield f"{fixture}.{name}", name in _members(kind)
    tables = {
        "`context.servers.`": _members(servers),
        "argument of `sim.platform`": inspect.signature(platform).parameters,
        "member of the platform": _members(Platform),
    }
    for heading, existing in tables.items():
        for page in _pages(manual):
            yield from ((f"{heading}: {name}", name in existing) for name in _first_column(page, heading))


def rules_drills_and_scenarios(manual: Manual) -> Found:
    rules = {*rules_by_name(), *RUN_RULES}
    for name in re.findall(r"^### ([a-z0-9-]+)$", manual.get("docs/reference/audit-rules.md", ""), re.MULTILINE):
        yield name, name in rules
    drills = manual.get("docs/reference/drill-method.md", "\n## ").split("\n## ")[1]
    for name in re.findall(r"^\| `(\w[\w-]+)` \|", drills, re.MULTILINE):
        yield name, name in {drill.option for drill in DRILLS}
    for name in re.findall(r"^\| `(\S+/\S+)`", manual.get("docs/reference/scenarios/README.md", ""), re.MULTILINE):
        yield name, name in SCENARIOS
