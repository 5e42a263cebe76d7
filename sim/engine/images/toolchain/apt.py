"""Finds this machine's Debian package mirror in its apt configuration."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

import requests

from sim.errors import BadInput

SUITE = "trixie"
MIRROR_VARIABLE = "SIM_DEBIAN_MIRROR"
_APT = Path("/etc/apt")
_ONE_LINE = re.compile(r"^deb\s+(?:\[[^\]]*\]\s+)?(?P<uri>\S+)\s+(?P<suite>\S+)\s+(?P<components>.+)$")
_OTHER_SUITE = re.compile(r"-(?:security|updates|backports|proposed)|/")
_URL = re.compile(r"https?://[^\s/]\S*")
_TIMEOUT_S = 10.0
_HEAD_BYTES = 4096  # the fields of a Release file come before its checksums


def debian_mirror(apt: Path = _APT, proxies: Mapping[str, str] | None = None) -> str:
    """The mirror that the user named, else apt's first that serves Debian's own archive; empty where there is none.

    It has no trailing slash. ``proxies``: scheme → proxy. Raises BadInput when the variable holds no URL.
    """
    if named := os.environ.get(MIRROR_VARIABLE):
        if not _URL.fullmatch(named):
            raise BadInput(
                f"{MIRROR_VARIABLE} is not an http or https URL.",
                next_step="set it to the folder above dists/, as in a line of sources.list, or unset it",
            )
        return named.rstrip("/")
    likely = dict.fromkeys(
        uri.rstrip("/")
        for uri, suite, components in _entries(apt)
        if _is_named_debian(uri) and "main" in components and not _OTHER_SUITE.search(suite)
    )
    return next((uri for uri in likely if _serves_debian(uri, proxies or {})), "")


def _is_named_debian(uri: str) -> bool:
    """Full mirrors keep the archive under ``…/debian``; other paths may lack some suites."""
    return bool(_URL.fullmatch(uri)) and uri.rstrip("/").endswith("/debian")


def _serves_debian(uri: str, proxies: Mapping[str, str]) -> bool:
    """Vendors publish under ``…/debian`` too, with Debian's code names. The signature is checked later, by apt."""
    for name in ("InRelease", "Release"):
        try:
            with requests.get(
                f"{uri}/dists/{SUITE}/{name}", timeout=_TIMEOUT_S, proxies=dict(proxies), stream=True
            ) as answer:
                if answer.ok:
                    lines = next(answer.iter_content(_HEAD_BYTES), b"").decode(errors="replace").splitlines()
                    return {"Origin: Debian", "Label: Debian", f"Codename: {SUITE}"} <= set(lines)
        except requests.RequestException:
            break
    return False


def _entries(apt: Path) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    lists = [apt / "sources.list", *sorted((apt / "sources.list.d").glob("*.list"))]
    for path in lists:
        yield from _one_line(_lines(path))
    for path in sorted((apt / "sources.list.d").glob("*.sources")):
        yield from _deb822(_lines(path))


def _lines(path: Path) -> list[str]:
    try:
        return path.read_text(errors="replace").splitlines()
    except OSError:
        return []


def _one_line(lines: Iterable[str]) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    for line in lines:
        found = _ONE_LINE.match(line.partition("#")[0].strip())
        if found:
            yield found["uri"], found["suite"], tuple(found["components"].split())


def _deb822(lines: Iterable[str]) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    stanza: dict[str, str] = {}
    key = ""
    for line in [*lines, ""]:
        if line.startswith("#"):
            continue
        if not line.strip():
            yield from _of_stanza(stanza)
            stanza, key = {}, ""
        elif line[0] in " \t":
            stanza[key] = f"{stanza.get(key, '')} {line.strip()}"
        else:
            name, _, value = line.partition(":")
            key = name.strip().lower()
            stanza[key] = value.strip()


def _of_stanza(stanza: dict[str, str]) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    if "deb" not in stanza.get("types", "").split() or stanza.get("enabled", "yes").lower() == "no":
        return
    for uri in stanza.get("uris", "").split():
        for suite in stanza.get("suites", "").split():
            yield uri, suite, tuple(stanza.get("components", "").split())
