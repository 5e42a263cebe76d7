"""A unified diff for ``git apply`` that has no secret in it: a hunk's context ends before such a line."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher
from itertools import pairwise, takewhile
from typing import NamedTuple

from sim.manifests.discover.embedded import passwords_in
from sim.manifests.discover.secret_names import may_name_a_secret
from sim.support.redaction import GATE
from sim.verify.fixes.change import NoPatchError

_CONTEXT_LINES = 3
_ASSIGNED = re.compile(r"""([\w.-]+)["']?(?::[ \t]+|=)(?!["']?\{\{|\{\}|\[\]|""|\'\'|#)\S""")
_VARIABLE = re.compile(r"""\bname["']?:\s*["']?([\w.-]+)""")
_SECRET_OBJECT = re.compile(r"""\bkind["']?:\s*["']?Secret["']?\s*(?:[,}#]|$)""", re.MULTILINE)
_OPENS_BLOCK = re.compile(r"""[ -]*["']?([\w.-]+)["']?:(?:\s+[&!|>]\S*)*(?:\s+#.*)?\s*$""")
_SEPARATOR = re.compile(r"---(?:\s+#.*)?\s*")
_PUNCTUATION = re.compile(r"""(?:[\s"',\[\]]|(?<!\S)-(?=\s))+""")
_NO_SECRETS = frozenset(
    {"secretName", "secretKeyRef", "secretRef", "imagePullSecrets", "topologyKey", "automountServiceAccountToken"}
)
_EXPOSED = "the patch would show a secret, which is on that line or the next"


class _Difference(NamedTuple):
    """Lines of the old file, and the lines of the new file that replace them. Either may be empty."""

    old: range
    new: range


def file_patch(name: str, old: str, new: str) -> str:
    """The diff of one file, which is new without an ``old`` text; empty if nothing differs.

    Raises NoPatchError if it would show a secret.
    """
    before = _lines(old)
    after = _lines(new)
    secret_before = _secret_lines(before)
    secret_after = _secret_lines(after)
    differences = _differences(before, after)
    if not differences:
        return ""
    for difference in differences:
        if secret_before.intersection(difference.old) or secret_after.intersection(difference.new):
            raise NoPatchError(_EXPOSED)
    hunks = _grouped_into_hunks(differences, secret_before)
    body = "".join(line for hunk in hunks for line in _hunk_lines(hunk, before, after, secret_before))
    old_name = _quoted(f"a/{name}")
    new_name = _quoted(f"b/{name}")
    origin = f"--- {old_name}" if old else "new file mode 100644\n--- /dev/null"
    return f"diff --git {old_name} {new_name}\n{origin}\n+++ {new_name}\n{body}"


def _differences(before: Sequence[str], after: Sequence[str]) -> list[_Difference]:
    opcodes = SequenceMatcher(None, before, after, autojunk=False).get_opcodes()
    return [
        _Difference(range(old_start, old_end), range(new_start, new_end))
        for tag, old_start, old_end, new_start, new_end in opcodes
        if tag != "equal"
    ]


def _grouped_into_hunks(differences: Sequence[_Difference], secret: set[int]) -> list[list[_Difference]]:
    """Differences share a hunk if their contexts touch, and no secret lies between them."""
    hunks = [[differences[0]]]
    for previous, difference in pairwise(differences):
        between = range(previous.old.stop, difference.old.start)
        if len(between) <= 2 * _CONTEXT_LINES and secret.isdisjoint(between):
            hunks[-1].append(difference)
        else:
            hunks.append([difference])
    return hunks


def _hunk_lines(
    hunk: Sequence[_Difference], before: Sequence[str], after: Sequence[str], secret: set[int]
) -> Iterator[str]:
    first, last = hunk[0], hunk[-1]
    leading = _context_length(range(first.old.start - 1, -1, -1), secret)
    trailing = _context_length(range(last.old.stop, len(before)), secret)
    if not trailing and last.old.stop < len(before):  # git takes a hunk without trailing context for the file's end
        raise NoPatchError(_EXPOSED)
    old_span = range(first.old.start - leading, last.old.stop + trailing)
    new_span = range(first.new.start - leading, last.new.stop + trailing)
    yield f"@@ -{_span_text(old_span)} +{_span_text(new_span)} @@\n"
    position = old_span.start
    for old, new in hunk:
        yield from _marked(" ", before[position : old.start])
        yield from _marked("-", before[old.start : old.stop])
        yield from _marked("+", after[new.start : new.stop])
        position = old.stop
    yield from _marked(" ", before[position : old_span.stop])


def _context_length(outwards: range, secret: set[int]) -> int:
    """How many of these lines can be shown as context, up to the first secret."""
    return len(list(takewhile(lambda number: number not in secret, outwards[:_CONTEXT_LINES])))


def _span_text(span: range) -> str:
    """``start,length`` for a hunk's header. Lines count from 1, and an empty span names the line before it."""
    start = span.start + 1 if span else span.start
    return f"{start},{len(span)}"


def _marked(sign: str, lines: Sequence[str]) -> Iterator[str]:
    for line in lines:
        yield sign + line
        if not line.endswith("\n"):
            yield "\n\\ No newline at end of file\n"


def _lines(text: str) -> list[str]:
    """Splits the text as git does: only a line feed ends a line."""
    return re.findall(r"[^\n]*\n|[^\n]+", text)


def _quoted(name: str) -> str:
    return json.dumps(name, ensure_ascii=False) if re.search(r'[\s"\\]', name) else name


def _secret_lines(lines: Sequence[str]) -> set[int]:
    """The indexes of the lines that may hold a secret.

    The gate alone would miss a password that is an everyday word, and one that no unit deploys.
    """
    return {
        *_redacted_lines(lines),
        *_lines_of_secret_objects(lines),
        *_lines_with_passwords(lines),
        *_lines_under_secret_keys(lines),
    }


def _redacted_lines(lines: Sequence[str]) -> Iterator[int]:
    joined = "\0".join(line.replace("\0", "") for line in lines)
    redacted = GATE.redact(joined).split("\0")
    for number, line in enumerate(lines):
        if number >= len(redacted) or redacted[number] != line:
            yield number


def _lines_of_secret_objects(lines: Sequence[str]) -> Iterator[int]:
    separators = [number for number, line in enumerate(lines) if line.startswith("---")]
    for start, end in pairwise([0, *separators, len(lines)]):
        if _SECRET_OBJECT.search("".join(lines[start:end]).replace("\r", "")):
            yield from (number for number in range(start, end) if not _SEPARATOR.fullmatch(lines[number]))


def _lines_with_passwords(lines: Sequence[str]) -> Iterator[int]:
    for number, (previous, line) in enumerate(pairwise(["", *lines])):
        words = _PUNCTUATION.sub(" ", previous + line)  # a flag and its value may be two entries of a list
        if passwords_in(line) or any(password in line for password in passwords_in(words)):
            yield number


def _lines_under_secret_keys(lines: Sequence[str]) -> Iterator[int]:
    """The lines that assign to a key whose name suggests a secret, and those that continue its value."""
    key_indent = None  # of such a key, while its value lasts
    for number, line in enumerate(lines):
        indent = len(line) - len(line.lstrip(" -"))
        is_comment = line.lstrip().startswith("#")
        if key_indent is not None and (indent > key_indent or is_comment or not line.strip()):
            yield number
            continue
        assigns_secret = any(map(_is_secret, _assigned_names(lines, number)))
        if assigns_secret:
            yield number
        opens_secret = not is_comment and (assigns_secret or _opens_secret_block(line))
        key_indent = indent if opens_secret else None


def _assigned_names(lines: Sequence[str], number: int) -> set[str]:
    """The keys that get a value on a line; for ``value:`` also the name of its environment variable."""
    names = set(_ASSIGNED.findall(lines[number]))
    names.discard("key")  # with a value on its line it only names one, as in a selector
    if "value" in names:
        names.update(_VARIABLE.findall(_entry_around(lines, number)))
    return names


def _entry_around(lines: Sequence[str], number: int) -> str:
    """A line together with the neighbours that may belong to the same list entry."""
    line = lines[number]
    if line.lstrip().startswith("- {"):
        return line
    previous = lines[number - 1] if number else ""
    following = lines[number + 1] if number + 1 < len(lines) else ""
    if following.lstrip().startswith("-"):
        return previous + line
    return previous + line + following


def _opens_secret_block(line: str) -> bool:
    block = _OPENS_BLOCK.match(line)
    return block is not None and _is_secret(block[1])


def _is_secret(key: str) -> bool:
    return key not in _NO_SECRETS and may_name_a_secret(key)
