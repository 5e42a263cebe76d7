"""Finds the file and line that an object comes from, also for the output of kustomize, which has neither."""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path

from sim.manifests.read.objects import ObjectId
from sim.topology.policy.files import ManifestErrors, document_texts, read_text
from sim.topology.policy.tree import ManifestTree

_KIND = re.compile(r"^kind:[ \t]*[\"']?(\w+)", re.MULTILINE)
_NAME = re.compile(r"^metadata:[^\n]*\n(?:[ \t#-][^\n]*\n|\n)*?[ \t]+name:[ \t]*[\"']?([^\s\"']+)", re.MULTILINE)
_NAMESPACE = re.compile(r"^  namespace:[ \t]*[\"']?([a-z0-9-]+)", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class _Written:
    """An object, or a patch for it, in a file. ``line`` is that of its first line."""

    file: Path
    line: int
    name: str
    text: str


class Locations:
    def __init__(self, tree: ManifestTree) -> None:
        self._root = tree.root
        self._written: dict[str, list[_Written]] = defaultdict(list)
        for file in (*tree.files, *tree.used):
            line = 1
            for text in document_texts(read_text(file, ManifestErrors(tree.root)) or ""):
                kind, name = _KIND.search(text), _NAME.search(text)
                if kind and name:
                    self._written[kind[1]].append(_Written(file, line, name[1], text))
                line += text.count("\n")

    @property
    def namespaces(self) -> frozenset[str]:
        """The namespaces that the files name, whether as an object or as the place of one."""
        texts = (each.text for members in self._written.values() for each in members)
        found = {name for text in texts for name in _NAMESPACE.findall(text)}
        return frozenset(found | {each.name for each in self._written["Namespace"]})

    def find(self, known: ObjectId, near: str) -> tuple[Path, int]:
        """The line of ``near`` in the object's manifest or in a patch, else the object's first line.

        Kustomize adds prefixes, suffixes and hashes to names. Without any match it is the folder's first line.
        """
        alike = [each for each in self._written[known.kind] if each.name in known.name]
        alike.sort(key=lambda each: (near not in each.text, -len(each.name)))
        if not alike:
            return self._root, 1
        found = alike[0]
        at, kind = found.text.find(near) if near else -1, _KIND.search(found.text)
        offset = at if at >= 0 else kind.start() if kind else 0
        return found.file, found.line + found.text.count("\n", 0, offset)
