"""Manifests that another program has rendered, through real pipes."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys

import pytest

from tests.unit.samples.repositories import app, chart, made, service, write

_STATIC = "--only 1 --no-server --json"


def _shell(line):
    command = f'sim() {{ {shlex.quote(sys.executable)} -m sim "$@"; }}; {line}'
    return subprocess.run(
        ["bash", "-c", command], capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False
    )


def _errors(done):
    results = json.loads(done.stdout)["results"]
    return [(each["file"], each["line"]) for each in results if (each["status"], each["severity"]) == ("FAIL", "error")]


@pytest.fixture(autouse=True)
def _rendered(_in_a_folder):
    write({"good.txt": app("web"), "broken.txt": app("web", target="htp")})


@pytest.mark.parametrize(
    "line",
    [
        f"cat FILE | sim verify - {_STATIC}",
        f"sim verify /dev/stdin {_STATIC} < FILE",
        f"sim verify <(cat FILE) {_STATIC}",
        "cat FILE | sim audit - --no-server",
        f"sim verify <(cat FILE) --against <(cat good.txt) {_STATIC}",
        "cat FILE | sim diff - <(cat good.txt) --no-server --exit-code",
    ],
)
def test_each_kind_of_pipe(line):
    assert [_shell(line.replace("FILE", file)).returncode for file in ("good.txt", "broken.txt")] == [0, 1]


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("true | sim verify - --only 1", "<stdin> is empty"),
        ("true | sim up -", "<stdin> is empty"),
        ("sim audit <(true) good.txt", "is empty"),
        ("echo '# nothing' | sim verify - good.txt --only 1", "no Kubernetes objects"),
        ("echo 'Error: no such release' | sim diff - good.txt", "no Kubernetes objects"),
        ("yes | sim verify -", "larger than 64 MiB"),
        (r"printf 'a: \xff\xff' | sim verify -", "<stdin>:1"),
        ("cat good.txt | sim verify - --fix --only 1", "a pipe has none"),
        ("cat good.txt | sim verify - --against main --only 1", "no revision has"),
    ],
)
def test_bad_input(line, said):
    done = _shell(line)
    assert (done.returncode, said in " ".join(done.stderr.split())) == (2, True), done.stderr


def test_nesting_has_the_limit_of_a_file():
    write({"deep.yaml": app("web") + made("v1", "ConfigMap", "deep") + "data: " + "[" * 5000 + "]" * 5000})
    piped, named = (_shell(f"sim verify {source} {_STATIC} < deep.yaml") for source in ("-", "deep.yaml"))
    assert (piped.returncode, named.returncode) == (2, 2)
    assert re.search(r"<stdin>:\d+: nested more than 100 levels deep", piped.stderr)


@pytest.mark.parametrize("is_here", [True, False])
def test_a_finding_names_the_template_that_the_stream_names(is_here):
    template = "# one\n# two\n" + service("web", target="htp").removeprefix("---\n")
    write({"broken.txt": app("web").split("---")[1] + "---\n# Source: web/templates/all.yaml\n" + template[12:]})
    write(chart("charts/web", template) if is_here else {})
    line = template.splitlines().index("    targetPort: htp") + 1
    place = ("charts/web/templates/all.yaml", line) if is_here else ("web/templates/all.yaml", 0)
    assert _errors(_shell(f"sim verify - {_STATIC} < broken.txt")) == [place]


@pytest.mark.parametrize(("hook", "exit_code"), [("test", 0), ("post-install", 1)])
def test_helms_tests_are_not_deployed(hook, exit_code):
    hooked = service("probe", target="htp", app="web").replace(
        "metadata:", f"metadata:\n  annotations: {{helm.sh/hook: {hook}}}"
    )
    write({"all.txt": app("web") + hooked})
    assert _shell(f"sim verify - {_STATIC} < all.txt").returncode == exit_code


def test_a_password_in_a_broken_stream_is_in_no_report():
    write({"all.txt": app("web") + made("v1", "Secret", "db") + "stringData:\n  password: *Zq81private\n"})
    done = _shell(f"sim verify - {_STATIC} < all.txt")
    assert (done.returncode, "Zq81" in done.stdout + done.stderr) == (1, False)
