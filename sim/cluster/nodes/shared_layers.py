"""Lets a node use the layers that another has unpacked, so that an image is unpacked once in a cluster.

Before a pull is answered, the node's containerd gets a snapshot for each layer, whose folder is a link into the other
node's volume. It downloads no layer that it has a snapshot of. Whatever fails here, the pull itself goes on.
"""

from __future__ import annotations

import hashlib
import itertools
import json
import logging
import re
import threading
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from docker.errors import DockerException

from sim.cluster.nodes.configuration import ALL_IMAGES, IMAGES
from sim.engine.images.layers import blob_path

Run = Callable[..., tuple[int, str]]
"""A node's name and a command → its exit code and output."""

_SMALLEST_BYTES = 10_000_000  # a smaller image is unpacked sooner than it is linked
_PATIENCE_S = 15.0  # containerd gives up a request after 30 s
_SNAPSHOTS = "ctr --namespace k8s.io snapshots"
_FOLDER = f"{IMAGES}/[^,: ]*/fs"
# The view stays, and keeps containerd from ever removing these layers. A folder may be a link already.
_LIST = f"""
{_SNAPSHOTS} view "lent-$1" "$1" 2> /dev/null
{_SNAPSHOTS} mounts /none "lent-$1" | grep -o '{_FOLDER}' | xargs -r readlink -e
"""
# A commit fails if a pull of another image has made that snapshot meanwhile.
_LINK = f"""
present=$({_SNAPSHOTS} ls | cut -d ' ' -f 1) parent=
while [ $# -gt 0 ]; do
  case $present in *"$1"*) ;; *)
    own=$({_SNAPSHOTS} prepare --target /none "linking-$$" $parent | grep -o '{_FOLDER}' | head -n 1)
    [ -n "$own" ] || exit 1
    [ -d "$2" ] && rmdir "$own" && ln -s "$2" "$own" && {_SNAPSHOTS} commit "$1" "linking-$$" ||
      {_SNAPSHOTS} rm "linking-$$" || exit 1
  esac
  parent=$1
  shift 2
done
"""
_log = logging.getLogger(__name__)


class SharedLayers:
    """Safe to share between threads."""

    def __init__(self, run: Run, nodes: Iterable[str]) -> None:
        self._run = run
        self._busy = {node: threading.Lock() for node in nodes}
        self._pulled_by: dict[str, list[str]] = {}

    def before_pull(self, node: str, manifest: str) -> None:
        """Shares another node's unpacked layers with this one.

        ``manifest`` is a digest. The nodes of an earlier release do not give their name.
        """
        pulled_by = self._pulled_by.setdefault(manifest, [])
        if node not in self._busy or node in pulled_by:
            return
        if pulled_by and self._busy[node].acquire(timeout=_PATIENCE_S):
            try:
                if node not in pulled_by:
                    self._link(node, list(pulled_by), _snapshots_of(manifest))
                    pulled_by.append(node)
            except (DockerException, OSError) as error:
                _log.warning("%s unpacks %s itself: %s", node, manifest, error)
            finally:
                self._busy[node].release()
        else:
            pulled_by.append(node)

    def _link(self, node: str, others: Sequence[str], snapshots: Sequence[str]) -> None:
        for other in others if snapshots else ():
            if len(folders := self._folders(other, snapshots[-1])) == len(snapshots):
                pairs = itertools.chain.from_iterable(zip(snapshots, folders, strict=True))
                code, output = self._run(node, "sh", "-c", _LINK, "sh", *pairs)
                if code:
                    _log.warning("%s could not link the layers of %s: %s", node, other, output)
                return

    def _folders(self, node: str, snapshot: str) -> list[str]:
        """Returns the layers' folders as every node sees them, the lowest layer first.

        None while the node is still unpacking, or has no power.
        """
        try:
            output = self._run(node, "sh", "-c", _LIST, "sh", snapshot)[1]
        except DockerException:
            return []
        folders = [line for line in reversed(output.splitlines()) if line.startswith((IMAGES, ALL_IMAGES))]
        return [re.sub(f"^{IMAGES}", f"{ALL_IMAGES}/{node}", folder) for folder in folders]


def _snapshots_of(manifest: str) -> list[str]:
    """The names under which containerd keeps the image's layers, the lowest first: their chain IDs."""
    parts = _read(manifest)
    if sum(layer["size"] for layer in parts["layers"]) < _SMALLEST_BYTES:
        return []
    return list(itertools.accumulate(_read(parts["config"]["digest"])["rootfs"]["diff_ids"], _chain_id))


def _chain_id(below: str, layer: str) -> str:
    return f"sha256:{hashlib.sha256(f'{below} {layer}'.encode()).hexdigest()}"


def _read(digest: str) -> Any:
    path = blob_path(digest)
    if path is None:
        raise FileNotFoundError(digest)
    return json.loads(path.read_bytes())
