"""All that the user manual shows exists. So does all that the last release showed, or it has an upgrade step."""

from __future__ import annotations

import io
import subprocess
import tarfile

import pytest

from sim import errors
from tests.unit.released import manual_names
from tests.unit.released.manual_names import ROOT, is_of_the_user_manual

_LAST_RELEASE = "63be419c"
_SUFFIXES = (".md", ".py", ".schema.json")
_FEWEST_NAMES = {
    manual_names.commands: 400,
    manual_names.settings: 500,
    manual_names.variables_and_fixtures: 15,
    manual_names.imports: 10,
    manual_names.members: 30,
    manual_names.rules_drills_and_scenarios: 500,
}
"""A reader that finds fewer no longer understands the pages."""


@pytest.fixture(scope="module")
def today():
    files = (ROOT / "README.md", *ROOT.glob("docs/**/*"), *ROOT.glob("compose/*"))
    paths = (file.relative_to(ROOT).as_posix() for file in files if file.name.endswith(_SUFFIXES))
    return {path: (ROOT / path).read_text(encoding="utf-8") for path in paths if is_of_the_user_manual(path)}


@pytest.fixture(scope="module")
def released():
    command = ["git", "archive", _LAST_RELEASE, "README.md", "docs", "compose"]
    archive = subprocess.run(command, cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f"this clone has no commit {_LAST_RELEASE}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        files = [file for file in tar if file.name.endswith(_SUFFIXES) and is_of_the_user_manual(file.name)]
        return {file.name: tar.extractfile(file).read().decode() for file in files}


def _missing(read, manual):
    found = set(read(manual))
    assert len(found) >= _FEWEST_NAMES[read]
    return sorted(name for name, exists in found if not exists)


@pytest.mark.parametrize("read", _FEWEST_NAMES)
def test_all_that_the_manual_shows_exists(read, today):
    assert _missing(read, today) == []


@pytest.mark.parametrize("read", _FEWEST_NAMES)
def test_all_that_the_last_release_showed_exists_or_has_an_upgrade_step(read, released):
    unreleased = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").split("\n## ")[1]
    upgrade_steps = unreleased.partition("### When you upgrade")[2].partition("\n### ")[0]
    assert [name for name in _missing(read, released) if f"`{name}`" not in upgrade_steps] == []


@pytest.mark.parametrize(
    ("read", "page", "missing"),
    [
        (manual_names.commands, "`sim verify k8s --only 1` and `sim verfy k8s`", "sim verfy"),
        (manual_names.commands, "```sh\nsim fault heal --all\nsim fault heal --any\n```", "sim fault heal --any"),
        (manual_names.commands, "`sim run --keep always`, `sim run --keep sometimes`", "--keep sometimes"),
        (manual_names.commands, "`sim docs rules`, `sim docs no-such-page`", "sim docs no-such-page"),
        (manual_names.variables_and_fixtures, "`SIM_STACK`, `SIM_HEAP`", "SIM_HEAP"),
        (manual_names.imports, "```python\nfrom sim.verdict import passed, won\n```", "sim.verdict.won"),
    ],
)
def test_a_name_that_does_not_exist_is_told_from_one_that_does(read, page, missing):
    found = dict(read({"README.md": page}))
    assert [name for name, exists in found.items() if not exists] == [missing]
    assert len(found) > 1


def test_exit_codes_are_the_documented_ones():
    codes = ("PASS", "PLATFORM_FAILED", "BAD_INPUT", "UNKNOWN", "INTERRUPTED")
    assert [getattr(errors, f"EXIT_{code}") for code in codes] == [0, 1, 2, 3, 130]
