"""The secrets in what did not parse or build. The messages of YAML's parser, kustomize and helm may quote them."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.embedded import lines_with_paths, passwords_in, secrets_inside, without_names
from sim.manifests.discover.secret_names import may_be_secret, only_names

_ASSIGNMENT = re.compile(r"(?<![\w.-])([\w.-]+)(?:: +|=)(\S.*)")
_VARIABLE = re.compile(r"""\bname: +["']?([\w.-]+)["']?,?\s+value: +(\S.*)""")
_LITERALS = re.compile(r"literal sources \[(.*?)\]: ")  # as kustomize lists those of a generator


def secrets_in_text(text: str) -> Iterator[str]:
    """What looks like a secret in such a file, or in the message that quotes it."""
    yield from passwords_in(text)
    for listed in _LITERALS.findall(text):
        yield from (word.partition("=")[2] or word for word in listed.split())
    for document in re.split(r"^---", text, flags=re.MULTILINE):
        kinds = set(re.findall(r"""^kind: *["']?(\w+)""", document, re.MULTILINE))
        is_config_map = kinds == {"ConfigMap"}
        if is_config_map:
            yield from secrets_inside(without_names(document), is_secret=False)
        for name, value in _VARIABLE.findall(document):
            if may_be_secret(name, value):
                yield from _as_quoted_by_a_parser(value)
        for path, line in lines_with_paths(document):
            is_data = path.startswith((":data:", ":stringData:")) and not is_config_map
            for name, value in _ASSIGNMENT.findall(line):
                if is_data or (may_be_secret(name, value) and not only_names(path)):
                    yield from _as_quoted_by_a_parser(value)


def _as_quoted_by_a_parser(value: str) -> tuple[str, str]:
    """A password that begins with ``*`` or ``!`` is taken for an alias or a tag, and named without that sign."""
    return value.strip("\"'"), value.strip("\"'*!&").partition(" ")[0].rstrip(":,}")


def secrets_in_env_file(text: str) -> Iterator[str]:
    """The values of a generator's env file, and its lines that are no assignment. Any of them may be a secret."""
    for line in map(str.strip, text.splitlines()):
        if not line.startswith("#"):
            name, equals, value = line.partition("=")
            yield value if equals and re.fullmatch(r"(?:export )?[\w.-]+ *", name) else line
