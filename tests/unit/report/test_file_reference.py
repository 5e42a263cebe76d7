"""The descriptions of the files that users write, and their JSON Schemas under a real validator."""

from __future__ import annotations

import json
import re
import tarfile
import tomllib
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft7Validator
from ruamel.yaml import YAML

from sim.acceptance import Acceptance, parse_acceptances
from sim.errors import BadInput
from sim.support.settings.image_build import Build
from sim.support.settings.keys import keys_of
from sim.support.settings.objectives import Objective
from sim.support.settings.project import Project, find_project
from sim.topology.load import parse_topology, same_platform, topology_text
from tests.manual.file_reference.files import ACCEPTED, PROJECT, TOPOLOGY, reference_files
from tests.unit.samples.own_programs import EVERY_FIELD, HEAD
from tests.unit.samples.topologies import topology_variants

_ROOT = Path(__file__).parents[3]
_FILES = reference_files()


@cache
def _validator(name: str) -> Draft7Validator:
    return Draft7Validator(json.loads(_FILES[name]))


def _errors(name: str, data: object) -> list[str]:
    return [f"{error.json_path}: {error.message[:200]}" for error in _validator(name).iter_errors(data)]


def _yaml(text: str) -> Any:
    """As an editor reads it, not as sim does: YAML 1.2, with dates as text."""
    return json.loads(json.dumps(YAML(typ="safe", pure=True).load(text), default=str))


def _blocks(language: str) -> list[str]:
    pages = (_ROOT / "README.md", *(_ROOT / "docs").rglob("*.md"))
    fenced = re.compile(rf"^```{language}\n(.*?)^```", re.DOTALL | re.MULTILINE)
    return [block for page in pages for block in fenced.findall(page.read_text())]


def _examples(pattern: str) -> list[str]:
    return [path.read_text() for folder in ("docs", "tests") for path in (_ROOT / folder).rglob(pattern)]


def _released_topologies() -> Iterator[str]:
    for path in sorted((_ROOT / "tests" / "unit" / "released").glob("*.tar.gz")):
        with tarfile.open(path) as archive:
            for member in (each for each in archive if each.name.endswith("/topology.yaml")):
                yield archive.extractfile(member).read().decode()


def _keys(schema: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    for key, inner in schema.get("properties", {}).items():
        yield key, inner
        yield from _keys(inner)
    for inner in (schema.get("items"), schema.get("additionalProperties")):
        yield from _keys(inner) if isinstance(inner, dict) else ()


@pytest.mark.parametrize(("name", "least"), [(TOPOLOGY, 329), (PROJECT, 18), (ACCEPTED, 6)])
def test_every_key_has_a_description_that_says_more_than_its_name(name: str, least: int) -> None:
    keys = [(key, inner) for key, inner in _keys(_validator(name).schema) if key not in {"tool", "sim"}]
    assert len(keys) >= least
    assert not [key for key, inner in keys if not re.fullmatch(r"(\S+ ){3,}\S+\.", inner.get("description", ""))]


@pytest.mark.parametrize("name", [TOPOLOGY, PROJECT, ACCEPTED])
def test_schema_is_valid_and_installed_with_the_manual(name: str) -> None:
    Draft7Validator.check_schema(_validator(name).schema)
    installed = tomllib.loads((_ROOT / "pyproject.toml").read_text())["tool"]["setuptools"]["data-files"]
    assert any(Path("docs/reference", name).match(each) for each in installed["share/doc/sim/docs/reference"])


def test_every_setting_of_a_project_is_described() -> None:
    assert set(Project.__struct_fields__) - {"file"} == keys_of(Project).keys()
    assert {each.name for each in fields(Objective)} == keys_of(Objective).keys()


def test_topologies_of_the_repository_and_of_releases_are_valid() -> None:
    written = [
        text for text in (*_blocks("yaml"), *_examples("*.yaml")) if re.search(r"^schema: 1$", text, re.MULTILINE)
    ]
    released = list(_released_topologies())
    assert len(written) >= 3
    assert len(released) >= 2
    for text in {topology_text(), EVERY_FIELD, *written, *released}:
        assert not _errors(TOPOLOGY, _yaml(text))


def test_whole_topology_may_lack_optional_keys_but_no_required_one() -> None:
    data = topology_variants.packaged_data()
    topology_variants.without_sections(data)
    topology_variants.without_optional_parts(data)
    assert not _errors(TOPOLOGY, data)
    del data["services"]["auth"]["name"], data["broker"]
    assert sorted(_errors(TOPOLOGY, data)) == [
        "$.services.auth: 'name' is a required property",
        "$: 'broker' is a required property",
    ]


@pytest.mark.parametrize(
    ("text", "is_valid"),
    [
        ("services: {payments: null}\nbackups:\nbroker: {config: {heartbeat: null}}", True),
        ("environments: {staging: {limits: {memory: 1.5Gi, cpu: 2}, podSecurity: null}}", True),
        ("broker: {storage: 1e9, messageTtl: 1h30m, resources: {limits: {cpu: 0.75, memory: 2147483648}}}", True),
        ("gateway: {tracing: no, requestTimeout: 1.5s, env: {A: 1, B: true, C: text}}\nenvironments: {}", True),
        ("disruptionBudgets: [{service: auth, minAvailable: 1}]", True),
        ("disruptionBudgets: [{service: auth}]", False),
        ("broker: {replica: 3}", False),
        ("broker: {amqp_port: 5672}", False),
        ("broker: {replicas: three}", False),
        ("broker: {replicas: 0}", False),
        ("broker: {image: null}", False),
        ("broker: {storage: 20GB}", False),
        ("broker: {messageTtl: 30}", False),
        ("broker: {messageTtl: 30m1h}", False),
        ("broker: {hostNames: rabbitmq}", False),
        ("broker: {defaultQueueType: lazy}", False),
        ("gateway: {tracing: maybe}", False),
        ("gateway: {env: {VERSION: 1.10}}", False),
        ("gateway: {env: {NO NAME: x}}", False),
        ("services: {auth: {name: Auth}}", False),
        ("services: {auth: {httpPort: 70000}}", False),
    ],
)
def test_schema_and_sim_agree_on_a_file_that_extends_the_packaged_one(text: str, is_valid: bool) -> None:
    accepted = False
    with suppress(BadInput):
        accepted = bool(parse_topology(HEAD + text, "topology.yaml"))
    assert (accepted, not _errors(TOPOLOGY, _yaml(HEAD + text))) == (is_valid, is_valid)


def test_cluster_of_a_release_has_the_same_platform_despite_its_wording() -> None:
    today = topology_text()
    assert same_platform(list(_released_topologies())[-1], today)
    assert same_platform(today.replace("reason: it ", "reason: this "), today)
    assert not same_platform(today.replace("amqpPort: 5672", "amqpPort: 5673"), today)
    assert not same_platform(today.replace("> 1000", "> 2000"), today)
    assert not same_platform(today.replace("> 0.05", "> 0.5"), today)  # in an alert that the release did not have


def test_project_settings_of_the_repository_are_valid() -> None:
    others = ("[project.", "title = ")  # a plugin's entry point, and an incident
    settings = (block for block in _blocks("toml") if not block.startswith(others))
    written = [*settings, *_examples("sim.toml")]
    assert len(written) >= 2
    for text in written:
        assert not _errors(PROJECT, tomllib.loads(text)), text


def _assigned(keys: dict[str, Any], separator: str = "\n", sign: str = " = ") -> str:
    return separator.join(f"{name}{sign}{key.example}" for name, key in keys.items())


@pytest.mark.parametrize(
    ("text", "is_valid"),
    [
        ("", True),
        (_assigned(keys_of(Project)), True),
        (f"[build.web]\n{_assigned(keys_of(Build))}\n[objectives.'*']\n{_assigned(keys_of(Objective))}", True),
        ("[project]\nname = 'shop'\n[tool.other]\nx = 1\n[tool.sim]\npull = true", True),
        ("[tool.sim]\npul = true", False),
        ("pul = true", False),
        ("pull = 'yes'", False),
        ("verify = 'k8s'", False),
        ("stack = ' '", False),
        ("ports = {gateway = '8080'}", False),
        ("urls = ['https://web.shop']", False),
        ("build = {web = {contxt = '.'}}", False),
        ("build = {web = {args = {PHP = 8}}}", False),
        ("build = {web = 3}", False),
        ("ports = {gateway = true}", False),
        ("objectives = {db = {rate_per_s = 50}}", False),
        ("objectives = {db = {p99_ms = 50, rate_per_s = 2}}", False),
    ],
)
def test_schema_and_sim_agree_on_project_settings(
    text: str, is_valid: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    (tmp_path / "sim.toml").write_text(text)
    accepted = False
    with suppress(BadInput):
        accepted = find_project(tmp_path).file is not None
    assert (accepted, not _errors(PROJECT, tomllib.loads(text))) == (is_valid, is_valid)


def test_accepted_findings_of_the_repository_are_valid() -> None:
    written = [block for block in _blocks("yaml") if re.match(r"- (rule|cause):", block)]
    assert written
    for text in (*written, *_examples("sim-accepted.yaml")):
        assert not _errors(ACCEPTED, _yaml(text)), text


@pytest.mark.parametrize(
    ("text", "is_valid"),
    [
        ("# none yet", True),
        *(
            (
                "- "
                + _assigned({name: key for name, key in keys_of(Acceptance).items() if name != other}, "\n  ", ": "),
                True,
            )
            for other in ("rule", "cause")
        ),
        ("- {rule: a, cause: null, reason: b, until: null}", True),
        ("- {rule: a}", False),
        ("- {reason: b}", False),
        ("- {rule: a, cause: c, reason: b}", False),
        ("- {rule: a, reason: b, subjet: c}", False),
        ("- {rule: a, reason: b, aspect: 80}", False),
        ("- {rule: a, reason: b, until: 31.1.2030}", False),
        ("{rule: a, reason: b}", False),
    ],
)
def test_schema_and_sim_agree_on_accepted_findings(text: str, is_valid: bool) -> None:
    accepted = False
    with suppress(BadInput):
        accepted = parse_acceptances(text, "sim-accepted.yaml") is not None
    assert (accepted, not _errors(ACCEPTED, _yaml(text))) == (is_valid, is_valid)
