"""Tells the Helm releases in a pipe apart. Helm prints neither their names nor their namespaces."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from sim.manifests.read.documents import Parsed
from sim.manifests.read.manifest_set import PipedSource
from sim.manifests.read.templates import SOURCE
from sim.support.plain import at, labels

_RELEASE_LABELS = ("app.kubernetes.io/instance", "release")


def sources_in(pipe: str, documents: Sequence[Parsed]) -> Iterator[PipedSource | None]:
    """Yields the source of each document; None where Helm has named none.

    Helm prints a release's objects of one template and kind together, and its hooks after them. So another release
    begins with another chart, or where such a group comes again.
    """
    number = 0
    chart = ""
    groups: list[tuple[str, str, bool]] = []
    for document in documents:
        source = SOURCE.search(document.text)
        if source is None:
            yield None
            continue
        is_hook = bool(at(document.data, "metadata", "annotations", "helm.sh/hook"))
        group = source["template"], document.id.kind, is_hook
        if source["chart"] != chart or (group in groups and group != groups[-1]):
            number += 1
            chart = source["chart"]
            groups = []
        groups.append(group)
        own_labels = labels(at(document.data, "metadata", "labels"))
        release = next((own_labels[key] for key in _RELEASE_LABELS if key in own_labels), "")
        yield PipedSource(rendering=(pipe, number), chart=chart, template=source["template"], release=release)
