"""One node of the target as two bars that stretch to any width, CPU above memory. Each pod is a part of both."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from markupsafe import Markup

from sim.report.charts.svg import box, element
from sim.verify.report.pictures.nodes import NodeRow

_WIDTH, _HEIGHT = 1000.0, 30.0
_BAR_HEIGHT = 12.0
_BYTES_PER_GIB = 2**30


def node_bars(node: NodeRow) -> tuple[Markup, str]:
    """Returns the picture, and the same in words."""
    cores, sizes_bytes = [pod.cpu_cores for pod in node.pods], [pod.memory_bytes for pod in node.pods]
    parts = (*_bar(node, cores, node.cpu_cores, top=2), *_bar(node, sizes_bytes, node.memory_bytes, top=16))
    memory = f"{sum(sizes_bytes) / _BYTES_PER_GIB:.1f} of {node.memory_bytes / _BYTES_PER_GIB:.1f} GiB"
    return (
        element("svg", *parts, viewBox=f"0 0 {_WIDTH:g} {_HEIGHT:g}", preserveAspectRatio="none", aria_hidden="true"),
        f"{sum(cores):.1f} of {node.cpu_cores:.1f} CPUs, {memory}",
    )


def _bar(node: NodeRow, requests: Sequence[float], allocatable: float, *, top: float) -> Iterator[Markup]:
    yield box(0, top, _WIDTH, _BAR_HEIGHT, "room")
    x, whole = 0.0, max(allocatable, sum(requests))
    for pod, request in zip(node.pods, requests, strict=True):
        if request:
            width = _WIDTH * request / whole
            yield box(x, top, width, _BAR_HEIGHT, "pod own" if pod.is_own else "pod", title=pod.workload)
            x += width
