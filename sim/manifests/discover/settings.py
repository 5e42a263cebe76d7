"""Everything that a container is told, as names and values: its variables, its arguments and its mounted files.

It reads more than any program would. That suits a guard, for which a missed setting is worse than an imagined one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise

from sim.manifests.discover.embedded import base64_texts, leaves
from sim.servers.discovered.container import Container, Value, text_of

_CAMEL_CASE = re.compile(r"(?<=[a-z0-9])(?=[A-Z])")
_COMMENT = re.compile(r"^[ \t]*(?:#|;|// ).*|[ \t]# .*", re.MULTILINE)
_REFERENCE = re.compile(r"\$\{(\w+)(?::[-=]?([^{}]*))?\}|\$(\w+)")
_NAME = r"""(?<![\w.-])([\w.-]{1,100})["']?"""
_QUOTED = r"""["']([^"'\n]*)["']"""
_ASSIGNMENT = re.compile(rf"""{_NAME}[ \t]*(?:=>|=|:(?=[ \t"']))[ \t]*(?=\[?{_QUOTED}|([^\s;&"'()]{{1,2048}}))""")
_DIRECTIVE = re.compile(r"""(?:(?<!\S)(--?[\w.-]+)|^[ \t]*([\w.-]+))[ \t]+["']?([^\s;"'=-][^\s;"']*)""", re.MULTILINE)
_LITERAL = re.compile(rf"(?:{_NAME}[ \t]*(?:=>|[=:])[ \t]*)?{_QUOTED}")
_SOURCE_FILE = re.compile(r"\.(?:py|[cm]?js|ts|rb|php|go|java|lua|pl|exs?|sql)$")
_INLINE_SOURCE = re.compile(r"\b(?:python[\d.]*|node|ruby|perl|php)(?: -\w+)* -\w*[cer] $")
_NO_SETTINGS = re.compile(r"\.(?:html?|css|svg|md|crt|pem|pub)$")


@dataclass(frozen=True, slots=True)
class Setting:
    """One name and value that a container is given.

    ``origin`` is its variable's name, its file's path, or ``args``.
    ``name`` is in capitals, so that ``--db-host`` and ``dbHost`` are both ``DB_HOST``; empty for text without one.
    """

    origin: str
    name: str
    text: str = field(repr=False)
    from_secret: bool = False
    in_source_code: bool = False


def settings_of(container: Container) -> Iterator[Setting]:
    """Yields each value as a whole, and then the settings inside it."""
    for name, value in container.variables.items():
        yield from _with_parts(Setting(name, _capitals(name), text_of(value), value.from_secret), container)
    preceding = ""
    for flag, word in pairwise((Value(""), *container.words)):
        name = _capitals(text_of(flag)) if re.fullmatch(r"--?[\w.-]+", text_of(flag)) else ""
        is_source = bool(_INLINE_SOURCE.search(preceding))
        yield from _with_parts(
            Setting(
                origin="args", name=name, text=text_of(word), from_secret=word.from_secret, in_source_code=is_source
            ),
            container,
        )
        preceding += f"{text_of(word)} "
    for path, file in container.files.items():
        if not _NO_SETTINGS.search(path):
            text = text_of(file).strip()
            names = [name for name, value in container.variables.items() if value.text == path] or [path]
            name = "" if "\n" in text else _capitals(names[0]).removesuffix("_FILE")
            is_source = bool(_SOURCE_FILE.search(path))
            yield from _with_parts(
                Setting(origin=path, name=name, text=text, from_secret=file.from_secret, in_source_code=is_source),
                container,
            )


def _with_parts(whole: Setting, container: Container) -> Iterator[Setting]:
    text = _COMMENT.sub("", whole.text)
    if whole.in_source_code:
        yield from (replace(whole, name=_capitals(name), text=value) for name, value in _LITERAL.findall(text))
        return
    whole = _expand_variables(replace(whole, text=text), container)
    for text in (whole.text, *base64_texts(whole.text)):
        for line in text.splitlines():
            yield replace(whole, text=line.strip())
        parts = [(name, quoted or bare) for name, quoted, bare in _ASSIGNMENT.findall(text)]
        parts += [(flag or name, value) for flag, name, value in _DIRECTIVE.findall(text)]
        for name, value in (*parts, *leaves(text)):
            yield replace(whole, name=_capitals(name), text=value)


def _expand_variables(setting: Setting, container: Container) -> Setting:
    """Returns the setting with the values of ``$NAME`` and ``${NAME:-default}``.

    A variable that is not known stays as it is.
    """
    from_secret = setting.from_secret

    def value_of(reference: re.Match[str]) -> str:
        nonlocal from_secret
        value = container.variables.get(reference[1] or reference[3])
        from_secret |= bool(value and value.from_secret)
        return text_of(value) or reference[2] or reference[0]

    text = _REFERENCE.sub(value_of, setting.text)
    return replace(setting, text=text, from_secret=from_secret)


def _capitals(name: str) -> str:
    return "_".join(re.findall("[A-Z0-9]+", _CAMEL_CASE.sub("_", name).upper()))
