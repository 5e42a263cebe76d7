"""Services that override or extend others, as Compose merges them."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from sim.errors import BadInput
from sim.manifests.compose.reading import compose_files, read_compose

_BASE = {
    "image": "search:8",
    "command": "serve --slow",
    "environment": ["MODE=single", "HEAP=1g"],
    "ports": ["9200:9200"],
    "volumes": ["./conf:/etc/search", "./plugins:/plugins:ro"],
}
_OWN = {"command": "serve", "environment": {"HEAP": "2g"}, "ports": [9300], "volumes": ["./own:/plugins"]}


def _read(folder: Path, files: dict[str, dict]):
    for name, services in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(yaml.safe_dump({"services": services}))
    parts = read_compose(compose_files(folder), to_run_with=lambda path: {"FROM": str(path)})
    return {part.name: part for part in parts}


def _mounts(part, folder: Path) -> dict[str, str]:
    return {mount.target: str(mount.source.relative_to(folder)) for mount in part.runs.mounts}


@pytest.mark.parametrize(
    "files",
    [
        {"compose.yaml": {"search": _BASE}, "compose.override.yaml": {"search": _OWN}},
        {"compose.yaml": {"base": _BASE, "search": _OWN | {"extends": "base"}}},
        {"compose.yaml": {"base": _BASE, "a": {"extends": "base"}, "search": _OWN | {"extends": {"service": "a"}}}},
        {
            "common.yaml": {"search": _BASE},
            "compose.yaml": {"search": _OWN | {"extends": {"file": "common.yaml", "service": "search"}}},
        },
    ],
)
def test_lists_are_joined_and_the_own_value_wins(files: dict, tmp_path: Path) -> None:
    search = _read(tmp_path, files)["search"]

    assert (search.image, search.args, search.ports) == ("search:8", ("serve",), (9200, 9300))
    assert {name: value.text for name, value in search.variables.items()} == {"MODE": "single", "HEAP": "2g"}
    assert _mounts(search, tmp_path) == {"/etc/search": "conf", "/plugins": "own"}
    assert search.runs.unread == ()


def test_paths_of_another_file_are_relative_to_that_file(tmp_path: Path) -> None:
    base = _BASE | {"build": "image", "env_file": "search.env"}
    own = _OWN | {"extends": {"file": "shared/base.yaml", "service": "base"}, "build": {"target": "dev"}}

    parts = _read(tmp_path, {"shared/base.yaml": {"base": base}, "compose.yaml": {"search": own}})

    assert list(parts) == ["search"]
    search = parts["search"]
    assert _mounts(search, tmp_path) == {"/etc/search": "shared/conf", "/plugins": "own"}
    assert (search.build.folder, search.build.target) == (tmp_path / "shared/image", "dev")
    assert search.variables["FROM"].text == str(tmp_path / "shared/search.env")


def test_a_privilege_is_inherited(tmp_path: Path) -> None:
    services = {"base": _BASE | {"privileged": True}, "search": {"extends": "base"}, "plain": _BASE}
    parts = _read(tmp_path, {"compose.yaml": services})
    assert (parts["search"].runs.powers, parts["plain"].runs.powers) == (("privileged",), ())


@pytest.mark.parametrize(
    ("services", "message"),
    [
        ({"a": {"extends": "b"}, "b": {"extends": "a"}}, "a extends itself"),
        ({"a": {"extends": "b"}}, "a extends b of .*compose.yaml, which does not exist"),
        ({"a": {"extends": {"file": "gone.yaml", "service": "a"}}}, "gone.yaml, which does not exist"),
        ({"a": {"extends": "b"}, "b": {"user": "1"}}, "a has neither an image nor a build"),
    ],
)
def test_what_cannot_be_extended_is_refused(services: dict, message: str, tmp_path: Path) -> None:
    with pytest.raises(BadInput, match=message):
        _read(tmp_path, {"compose.yaml": services})
