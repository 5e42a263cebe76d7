"""The one writer of HTML: every report is a template that becomes one self-contained page."""

from __future__ import annotations

import pickle
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

import jinja2
from jinja2 import Environment, FileSystemLoader, StrictUndefined
from jinja2.bccache import Bucket, FileSystemBytecodeCache
from markupsafe import Markup

from sim import __version__
from sim.report.labels import duration_text, number_text
from sim.report.printable import one_line, printable
from sim.support.conda_forge import cache_folder
from sim.support.wording import some

SHARED_TEMPLATES = Path(__file__).parent / "templates"
SHARED_STYLESHEET = "charts.css"
"""The colours and the charts. It comes before a page's own."""


class _CompiledTemplates(FileSystemBytecodeCache):
    """Keeps compiled templates in the user's cache: compiling them takes longer than auditing a small manifest.

    Jinja compiles a template again when its source has changed. A cache that is damaged or read-only only costs time.
    """

    def __init__(self) -> None:
        # The compiled code also depends on Jinja's compiler and on the options of sim's environment.
        pattern = f"sim-{__version__}-jinja-{jinja2.__version__}-%s"
        super().__init__(str(cache_folder() / "templates"), pattern)

    def load_bytecode(self, bucket: Bucket) -> None:
        try:
            super().load_bytecode(bucket)
        except (OSError, EOFError, ValueError, pickle.UnpicklingError):
            bucket.reset()

    def dump_bytecode(self, bucket: Bucket) -> None:
        with suppress(OSError):
            Path(self.directory).mkdir(parents=True, exist_ok=True)
            super().dump_bytecode(bucket)


@dataclass(frozen=True)
class Pages:
    """The templates and the stylesheet in a folder, with the filters that they use beside the common ones."""

    folder: Path
    stylesheet: str
    filters: Mapping[str, Callable[..., object]] = field(default_factory=dict)

    def write(self, template: str, /, **values: object) -> str:
        css = Markup(self.css())  # noqa: S704 - our own files
        return self.environment.get_template(template).render(css=css, **values)

    def css(self) -> str:
        sheets = (SHARED_TEMPLATES / SHARED_STYLESHEET, self.folder / self.stylesheet)
        return "".join(sheet.read_text(encoding="utf-8") for sheet in sheets)

    @cached_property
    def environment(self) -> Environment:
        """Every inserted value is escaped and made printable."""
        environment = Environment(
            loader=FileSystemLoader((self.folder, SHARED_TEMPLATES)),
            autoescape=True,
            undefined=StrictUndefined,
            trim_blocks=True,
            lstrip_blocks=True,
            finalize=_fit,
            bytecode_cache=_CompiledTemplates(),
        )
        environment.filters.update(anchor=anchor, line=one_line, number=number_text, duration=duration_text)
        environment.filters.update(short=_short_digest, some=some, coded=_coded, **self.filters)
        return environment


def _fit(value: object) -> object:
    """Makes every inserted string printable, so that no template can forget it."""
    return printable(value) if type(value) is str else value


def anchor(name: str) -> str:
    return re.sub(r"[^a-zA-Z0-9]+", "-", name).strip("-").lower()


def _short_digest(digest: str) -> str:
    return digest.removeprefix("sha256:")[:12]


def _coded(text: str) -> Markup:
    """What stands between backticks is set as code."""
    parts = re.split(r"`([^`]+)`", printable(text))
    return Markup().join(Markup("<code>{}</code>").format(part) if at % 2 else part for at, part in enumerate(parts))
