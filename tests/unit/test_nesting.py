"""One limit on nesting holds in every kind of input: up to it sim works, and beyond it the file is bad input."""

from __future__ import annotations

import base64
import json
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.history import read_history
from sim.manifests.compose.reading import read_compose
from sim.nesting import MAX_DEPTH, TOO_DEEP
from sim.stacks.saved.snapshot_file import opened
from sim.support.settings.project import read_project
from sim.verify.report.formats.document import stored_steps
from sim.verify.saved.folder import judge_folder
from tests.unit.samples.repositories import (
    IN_GIT,
    app,
    application,
    chart,
    kustomization,
    made,
    verified,
    write,
)

_BEYOND = (MAX_DEPTH + 1, 700, 20_000)
_RELEASE = '[[deployments.shop.releases]]\nchart = "web"\nname = "web"\n'
_JOURNEY = '[[journeys]]\nname = "order"\n[journeys.write]\nurl = "http://web/orders/{id}"\n'
_WIDGET = "---\napiVersion: example.org/v1\nkind: Widget\nmetadata: {name: deep}\n"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SIM_PROJECT", raising=False)


def _json(depth):
    return '{"a":' * depth + "1" + "}" * depth


def _key(parts):
    return ".".join("a" * parts)


def _web_with(value):
    return app("web") + made("v1", "ConfigMap", "settings", data={"settings": value})


def _target(depth, annotation="{}"):
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "one"}}
    metadata = {"name": "other", "annotations": {"kubectl.kubernetes.io/last-applied-configuration": annotation}}
    other = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {"nodeName": "one", "affinity": "@"}}
    return json.dumps({"kind": "List", "items": [node, other, pod]}).replace('"@"', _json(depth - 4))


def _with_target(name, text):
    return {"sim.toml": f'target = "{name}"\n', name: text, "web.yaml": app("web")}


def _aliases(depth):
    """No line of it is nested by itself."""
    links = "".join(f"l{level}: &l{level} [*l{level - 1}]\n" for level in range(2, min(depth, 200)))
    return f"l1: &l1 [x]\n{links}"


_INPUTS = {
    # Each gives the files for a depth, the arguments, and the file that is too deep.
    "yaml": lambda depth: ({"web.yaml": f"{app('web')}{_WIDGET}spec: {_json(depth - 1)}\n"}, ["."], "web.yaml"),
    "aliases": lambda depth: ({"web.yaml": app("web") + _WIDGET + _aliases(depth)}, ["web.yaml"], "web.yaml"),
    "json": lambda depth: (
        {
            "web.yaml": app("web"),
            "w.json": f'{{"apiVersion": "x.o/v1", "kind": "W", "metadata": {{"name": "w"}}, "a": {_json(depth - 1)}}}',
        },
        ["."],
        "w.json",
    ),
    "resource of a kustomization": lambda depth: (
        {"kustomization.yaml": kustomization("web.yaml"), "web.yaml": f"{app('web')}{_WIDGET}a: {_json(depth - 1)}\n"},
        ["."],
        "web.yaml",
    ),
    "inline patch": lambda depth: (
        {
            "kustomization.yaml": kustomization(
                "web.yaml", patches=[{"patch": f"{_WIDGET[4:]}spec: {_json(depth - 1)}\n"}]
            ),
            "web.yaml": app("web") + _WIDGET,
        },
        ["."],
        "kustomization.yaml",
    ),
    "file of a generator": lambda depth: (
        {
            "kustomization.yaml": kustomization("web.yaml", secretGenerator=[{"name": "s", "files": ["s.conf"]}]),
            "web.yaml": app("web"),
            "s.conf": _json(depth),
        },
        ["."],
        "s.conf",
    ),
    "default values": lambda depth: (chart("web", app("web"), _json(depth)), ["web"], "values.yaml"),
    "values file": lambda depth: (
        {**chart("web", app("web")), "own.yaml": _json(depth)},
        ["web", "--values", "own.yaml"],
        "own.yaml",
    ),
    "template": lambda depth: (
        chart("web", f"{app('web')}{_WIDGET}spec: {'[' * (depth - 1)}{']' * (depth - 1)}\n"),
        ["web"],
        "all.yaml",
    ),
    "values of an Application": lambda depth: (
        {**IN_GIT, **chart("web", app("web")), "argo.yaml": application("web", "web", helm={"values": _json(depth)})},
        ["."],
        "argo.yaml",
    ),
    "--set": lambda depth: ({"web.yaml": app("web")}, [".", "--set", f"b=1,{_key(depth)}=1"], "--set"),
    "json in a ConfigMap": lambda depth: ({"web.yaml": _web_with(_json(depth))}, ["."], "web.yaml"),
    "yaml in a ConfigMap": lambda depth: ({"web.yaml": _web_with(f"a:\n{'- ' * (depth - 1)}b")}, ["."], "web.yaml"),
    "yaml lists in a ConfigMap": lambda depth: (
        {"web.yaml": _web_with(f"a: {'[' * (depth - 1)}{']' * (depth - 1)}")},
        ["."],
        "web.yaml",
    ),
    "indented yaml in a ConfigMap": lambda depth: (
        {"web.yaml": _web_with("".join(f"{' ' * level}a:\n" for level in range(min(depth, 700))))},
        ["."],
        "web.yaml",
    ),
    "json in json in a ConfigMap": lambda depth: (
        {"web.yaml": _web_with(json.dumps({"inner": _json(depth)}))},
        ["."],
        "web.yaml",
    ),
    "base64 in a Secret": lambda depth: (
        {
            "web.yaml": app("web")
            + made("v1", "Secret", "s", data={"s": base64.b64encode(_json(depth).encode()).decode()})
        },
        ["."],
        "web.yaml",
    ),
    "target in json": lambda depth: (_with_target("live.json", _target(depth)), ["web.yaml"], "live.json"),
    "target in yaml": lambda depth: (_with_target("live.yaml", f"---\n{_target(depth)}"), ["web.yaml"], "live.yaml"),
    "annotation in a target": lambda depth: (
        _with_target("live.json", _target(5, _json(depth))),
        ["web.yaml"],
        "live.json",
    ),
    "body of a journey": lambda depth: (
        {"sim.toml": f"{_JOURNEY}json = {'[' * (depth - 4)}{']' * (depth - 4)}\n", "web.yaml": app("web")},
        ["web.yaml"],
        "sim.toml",
    ),
    "value of set": lambda depth: (
        {"sim.toml": f"{_RELEASE}set = {{a = {'[' * (depth - 6)}{']' * (depth - 6)}}}\n", **chart("web", app("web"))},
        ["shop"],
        "sim.toml",
    ),
}


@pytest.mark.parametrize("kind", _INPUTS)
def test_nesting_up_to_the_limit_is_verified_and_its_report_is_judged_again(kind):
    files, arguments, _ = _INPUTS[kind](MAX_DEPTH)
    done = verified(files, *arguments)
    assert (done.errors, "internal error" in json.dumps(done.report)) == ([], False)
    assert judge_folder(Path("reports/verify/latest")).results


@pytest.mark.parametrize("depth", _BEYOND)
@pytest.mark.parametrize("kind", _INPUTS)
def test_nesting_beyond_the_limit_is_bad_input_with_the_name_of_its_file(kind, depth):
    files, arguments, name = _INPUTS[kind](depth)
    with pytest.raises(BadInput, match=TOO_DEEP) as refused:
        verified(files, *arguments)
    assert name in refused.value.what


def test_a_file_that_is_no_manifest_may_be_nested_at_will():
    assert verified({"web.yaml": app("web"), "syntax-tree.json": _json(700)}).exit_code == 0


@pytest.mark.parametrize("text", ["echo [ok] {a}; " * 200, "- a: b\n" * 200, "[section]\nkey = [1]\n" * 200, "-" * 300])
def test_a_text_with_many_brackets_is_not_nested(text):
    assert verified({"web.yaml": _web_with(text)}).exit_code == 0


_TOML = {
    "dotted key": lambda depth: f"{_RELEASE}set = {{{_key(depth - 5)} = 1}}\n",
    "header": lambda depth: f"{_RELEASE}[deployments.shop.releases.set.{_key(depth - 6)}]\n",
    "inline tables": lambda depth: f"{_RELEASE}set = {'{a = ' * (depth - 5)}1{'}' * (depth - 5)}\n",
    "quoted name": lambda depth: f'{_RELEASE}set = {{"{_key(depth)}" = 1}}\n',
    "quoted indexes": lambda depth: f'{_RELEASE}set = {{"a{"[0]" * (depth - 1)}" = 1}}\n',
}


@pytest.mark.parametrize("form", _TOML)
def test_settings_have_the_limit_in_every_notation(form):
    file = Path("sim.toml")
    file.write_text(_TOML[form](MAX_DEPTH))
    assert read_project(file).deployments["shop"].releases[0].settings
    for depth in (*_BEYOND, 300_000):
        file.write_text(_TOML[form](depth))
        with pytest.raises(BadInput, match=rf"sim\.toml(:\d+)?: {TOO_DEEP}"):
            read_project(file)


def test_dots_in_strings_and_comments_are_no_nesting():
    text = f'# {_key(300)}\n{_RELEASE}set = {{a = \'{_key(300)}\', b = """\n\\"{_key(300)}"""}}\n'
    write({"sim.toml": text})
    assert read_project(Path("sim.toml")).deployments["shop"].releases[0].settings["a"] == _key(300)


def test_a_pyproject_is_held_to_the_limit_only_if_it_has_settings():
    write({"pyproject.toml": f"[tool.other]\n{_key(700)} = 1\n"})
    assert read_project(Path("pyproject.toml")) is None
    write({"pyproject.toml": f"[tool.sim]\n{_key(700)} = 1\n"})
    with pytest.raises(BadInput, match=TOO_DEEP):
        read_project(Path("pyproject.toml"))


def test_a_compose_file_has_the_limit():
    def compose(depth):
        write({"compose.yaml": f"services: {{cache: {{image: 'redis:7'}}}}\nx-deep: {_json(depth - 1)}\n"})
        return list(read_compose([Path("compose.yaml")]))

    assert len(compose(MAX_DEPTH)) == 1
    with pytest.raises(BadInput, match=rf"(?s)compose\.yaml.*{TOO_DEEP}"):
        compose(MAX_DEPTH + 1)


def test_accepted_findings_have_the_limit():
    with pytest.raises(BadInput, match=rf"sim-accepted\.yaml:1: {TOO_DEEP}"):
        verified({"web.yaml": app("web"), "sim-accepted.yaml": _json(MAX_DEPTH + 1)}, "web.yaml")


@pytest.mark.parametrize("depth", [700, 20_000])
def test_stored_files_have_the_limit(depth):
    write({"report/verify.json": _json(depth), "report/evidence.json": _json(depth), "history.jsonl": _json(depth)})
    with zipfile.ZipFile("saved.zip", "w") as archive:
        archive.writestr("snapshot.json", _json(depth))
    readers = {
        "verify.json": lambda: stored_steps(Path("report/verify.json")),
        "evidence.json": lambda: judge_folder(Path("report")),
        "history.jsonl:1": lambda: list(read_history(Path("history.jsonl"))),
        "saved.zip": lambda: opened(Path("saved.zip")).__enter__(),
    }
    for name, read in readers.items():
        with pytest.raises(BadInput, match=f"{name}: {TOO_DEEP}"):
            read()


@pytest.mark.parametrize(
    "command",
    ["audit web.yaml --no-server", "diff old.yaml web.yaml --no-server", "verify web.yaml --only 1 --no-server --fix"],
)
def test_commands_work_at_the_limit_and_exit_with_2_beyond_it(command):
    def run(depth):
        write({"old.yaml": app("web") + _WIDGET, "web.yaml": f"{app('web')}{_WIDGET}spec: {_json(depth - 1)}\n"})
        return subprocess.run(
            [sys.executable, "-m", "sim", *command.split()], capture_output=True, text=True, check=False
        )

    within, beyond = run(MAX_DEPTH), run(MAX_DEPTH + 1)
    assert (within.returncode, "Recursion" in within.stdout + within.stderr) == (0, False), within.stderr
    assert (beyond.returncode, "web.yaml" in beyond.stderr) == (2, True)
