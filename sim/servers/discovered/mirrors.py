"""Recognises a server's official image behind a company's registry."""

from __future__ import annotations

import re

from sim.servers.stores import STORES

_REPOSITORIES = [name for store in STORES.values() if store.image for name in store.image.repositories]
_OFFICIAL_SERVER = re.compile(
    rf"(?:{'|'.join(name for name in _REPOSITORIES if '/' not in name)}):"
    r"(?![012]\b)\d{1,2}(?:\.\d+)*"
    r"(?:-(?:management|alpine[\d.]*|bullseye|bookworm|trixie|jammy|noble|oracle\w*|debian))*"
)
_OTHER_MAKERS = re.compile(r"bitnami|supabase|chainguard|ubuntu|opstree|linuxserver|immich|sameersbn|kubedb|cimg")
"""Their images of the same names have other variables, paths or extensions."""


def official_image_behind_mirror(reference: str) -> str:
    """Returns ``postgres:16`` for ``HOST/PATH/postgres:16``; nothing unless it is named and tagged as a server's is."""
    host, _, path = reference.partition("@")[0].partition("/")
    *folders, image = path.split("/")
    is_mirror = (
        ("." in host or ":" in host)
        and "docker" not in host.split(".")[-2:]
        and not any(map(_OTHER_MAKERS.search, folders))
    )
    return image if is_mirror and _OFFICIAL_SERVER.fullmatch(image) else ""
