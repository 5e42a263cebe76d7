"""A minimal SVG writer: elements that escape their content, and axes with round ticks. CSS classes set the colours."""

from __future__ import annotations

import math

from markupsafe import Markup, escape

from sim.report.printable import one_line

_MANTISSAS = (1.0, 2.0, 2.5, 5.0, 10.0)


def element(tag: str, *children: Markup | str, **attributes: object) -> Markup:
    """An element, such as ``element("rect", x=1, class_="box")``.

    A trailing underscore of an attribute's name is dropped, others become hyphens.
    """
    # Plain strings are joined here: Markup's own format() is slow, and a large map has thousands of elements.
    written = ""
    for keyword, value in attributes.items():
        if value is not None:
            name = keyword.rstrip("_").replace("_", "-")
            written += f' {name}="{escape(_value(value))}"'
    inside = "".join(child if isinstance(child, Markup) else escape(one_line(child)) for child in children)
    return Markup(f"<{tag}{written}>{inside}</{tag}>")  # noqa: S704 - the names are ours, and the rest is escaped


def drawing(width: float, height: float, label: str, *children: Markup) -> Markup:
    """An SVG image with a text alternative. It scales down to its column, but stays readable."""
    return element(
        "svg",
        *children,
        xmlns="http://www.w3.org/2000/svg",
        viewBox=f"0 0 {width:g} {height:g}",
        width=width,
        height=height,
        role="img",
        aria_label=label,
    )


def text(x: float, y: float, content: str, class_: str = "label", anchor: str | None = None) -> Markup:
    return element("text", content, x=x, y=y, class_=class_, text_anchor=anchor)


def line(x1: float, y1: float, x2: float, y2: float, class_: str) -> Markup:
    return element("line", x1=x1, y1=y1, x2=x2, y2=y2, class_=class_)


def box(
    x: float,
    y: float,
    width: float,
    height: float,
    class_: str,
    *,
    title: str = "",
    radius: float = 0,
) -> Markup:
    children = (element("title", title),) if title else ()
    return element("rect", *children, x=x, y=y, width=max(width, 0), height=max(height, 0), rx=radius, class_=class_)


def path(points: str, class_: str) -> Markup:
    return element("path", d=points, class_=class_)


def clipped(content: str, columns: int) -> str:
    """At most ``columns`` characters; if some were cut, the last one is an ellipsis."""
    return content if len(content) <= columns else f"{content[: columns - 1]}…"


def round_step(span: float, steps: int) -> float:
    """The smallest round step (1, 2, 2.5, 5 times a power of ten) that covers ``span`` in at most ``steps`` steps."""
    if span <= 0:
        return 1.0
    power = 10.0 ** math.floor(math.log10(span / steps))
    return next(m * power for m in _MANTISSAS if m * power * steps >= span * (1 - 1e-9))


def ticks(top: float, steps: int = 5) -> tuple[float, ...]:
    """Round values from 0 up to the first at or above ``top``."""
    step = round_step(top, steps)
    return tuple(step * i for i in range(max(1, math.ceil(top / step - 1e-9)) + 1))


def _value(value: object) -> str:
    if isinstance(value, float):
        return f"{value:.2f}".rstrip("0").rstrip(".")
    return one_line(str(value))
