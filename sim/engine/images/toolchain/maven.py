"""Downloads locked jars from Maven Central, or from the mirror that the user's Maven settings name for it."""

from __future__ import annotations

import hashlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree as ET

import requests

from sim.engine.images.resolution import ImageUnavailableError

_CENTRAL = "https://repo.maven.apache.org/maven2"
_DOWNLOADS_AT_ONCE = 4
_TIMEOUT_S = 60.0


def repository_url(settings: Path) -> str:
    """As in Maven, a mirror that names Central wins over one with a wildcard. Raises ImageUnavailableError."""
    try:
        mirrors = ET.parse(settings).findall(".//{*}mirror") if settings.is_file() else []  # noqa: S314 - the user's
    except (OSError, ET.ParseError) as error:
        raise ImageUnavailableError(f"{settings} cannot be read", str(error)) from error
    for wanted in ({"central"}, {"*", "external:*"}):
        for mirror in mirrors:
            mirrored = {name.strip() for name in mirror.findtext("{*}mirrorOf", "").split(",")}
            if mirrored & wanted and "!central" not in mirrored:
                return mirror.findtext("{*}url", "").strip().rstrip("/")
    return _CENTRAL


def locked_jars(listing: Path, folder: Path) -> list[Path]:
    """Saves the jars of a listing, whose lines are a SHA-256 and a path. Raises ImageUnavailableError."""
    repository = repository_url(Path.home() / ".m2" / "settings.xml")

    def download(line: str) -> Path:
        sha256, path = line.split()
        target = folder / Path(path).name
        try:
            response = requests.get(f"{repository}/{path}", timeout=_TIMEOUT_S)
        except requests.RequestException as error:  # its text may have the password of a mirror's URL
            raise ImageUnavailableError(f"{target.name} could not be downloaded", type(error).__name__) from error
        if not response.ok:
            raise ImageUnavailableError(f"{target.name} could not be downloaded", f"HTTP {response.status_code}")
        if (found := hashlib.sha256(response.content).hexdigest()) != sha256:
            evidence = f"sha256 {found}, locked {sha256}"
            raise ImageUnavailableError(f"{target.name} does not match its locked checksum", evidence)
        target.write_bytes(response.content)
        return target

    with ThreadPoolExecutor(_DOWNLOADS_AT_ONCE) as pool:
        return list(pool.map(download, listing.read_text(encoding="utf-8").splitlines()))
