"""A unified diff for ``git apply`` that has no secret in it: a hunk's context ends before such a line."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Sequence
from difflib import SequenceMatcher
from itertools import pairwise, takewhile

from sim.manifests.discover.embedded import names_a_secret, passwords_in
from sim.verify.fixes.change import NoPatchError

_CONTEXT = 3
_ASSIGNED = re.compile(r"""([\w.-]+)["']?(?::[ \t]+|=)(?!["']?\{\{|\{\}|\[\]|""|\'\'|#)\S""")
_VARIABLE = re.compile(r"""\bname["']?:\s*["']?([\w.-]+)""")
_SECRET_OBJECT = re.compile(r"""\bkind["']?:\s*["']?Secret["']?\s*(?:[,}#]|$)""", re.MULTILINE)
_OPENS_BLOCK = re.compile(r"""[ -]*["']?([\w.-]+)["']?:(?:\s+[&!|>]\S*)*(?:\s+#.*)?\s*$""")
_SEPARATOR = re.compile(r"---(?:\s+#.*)?\s*")
_WORD_STARTS = re.compile(r"(?<=[a-z])(?=[A-Z])")
_PUNCTUATION = re.compile(r"""(?:[\s"',\[\]]|(?<!\S)-(?=\s))+""")
_NO_SECRETS = frozenset(
    {"secretName", "secretKeyRef", "secretRef", "imagePullSecrets", "topologyKey", "automountServiceAccountToken"}
)
_EXPOSED = "the patch would show a secret, which is on that line or the next"


def file_patch(name: str, old: str, new: str, redact: Callable[[str], str]) -> str:
    """Raises NoPatchError where it cannot be written without a secret."""
    before, after = _lines(old), _lines(new)
    hidden, hidden_after = _secret_lines(before, redact), _secret_lines(after, redact)
    codes = [
        each[1:] for each in SequenceMatcher(None, before, after, autojunk=False).get_opcodes() if each[0] != "equal"
    ]
    hunks: list[list[tuple[int, int, int, int]]] = []
    for code in codes:
        if hidden.intersection(range(*code[:2])) or hidden_after.intersection(range(*code[2:])):
            raise NoPatchError(_EXPOSED)
        between = range(hunks[-1][-1][1], code[0]) if hunks else None
        if between is not None and len(between) <= 2 * _CONTEXT and hidden.isdisjoint(between):
            hunks[-1].append(code)
        else:
            hunks.append([code])
    body = "".join(line for each in hunks for line in _hunk(each, before, after, hidden))
    old_name, new_name = _quoted(f"a/{name}"), _quoted(f"b/{name}")
    return body and f"diff --git {old_name} {new_name}\n--- {old_name}\n+++ {new_name}\n{body}"


def _hunk(
    codes: Sequence[tuple[int, int, int, int]], before: Sequence[str], after: Sequence[str], hidden: set[int]
) -> Iterator[str]:
    def shown(numbers: range) -> int:
        return len(list(takewhile(lambda each: each not in hidden, numbers[:_CONTEXT])))

    first, last = codes[0][0], codes[-1][1]
    leading, trailing = shown(range(first - 1, -1, -1)), shown(range(last, len(before)))
    if not trailing and last < len(before):  # git takes a hunk that ends without context for the end of the file
        raise NoPatchError(_EXPOSED)
    at = first - leading
    spans = (at, last + trailing), (codes[0][2] - leading, codes[-1][3] + trailing)
    yield "@@ -{} +{} @@\n".format(*(f"{start + (end > start)},{end - start}" for start, end in spans))
    for start, end, new_start, new_end in codes:
        yield from _marked(" ", before[at:start])
        yield from _marked("-", before[start:end])
        yield from _marked("+", after[new_start:new_end])
        at = end
    yield from _marked(" ", before[at : last + trailing])


def _marked(sign: str, lines: Sequence[str]) -> Iterator[str]:
    return (sign + each + "\n\\ No newline at end of file\n" * (not each.endswith("\n")) for each in lines)


def _lines(text: str) -> list[str]:
    """As git counts them: only a line feed ends one."""
    return re.findall(r"[^\n]*\n|[^\n]+", text)


def _quoted(name: str) -> str:
    return json.dumps(name, ensure_ascii=False) if re.search(r'[\s"\\]', name) else name


def _secret_lines(lines: Sequence[str], redact: Callable[[str], str]) -> set[int]:
    """Also those that the redactor leaves: a password that is an everyday word, and one that no unit deploys."""
    clean = redact("\0".join(each.replace("\0", "") for each in lines)).split("\0")  # one call: each is slow to begin
    found = {number for number, line in enumerate(lines) if clean[number : number + 1] != [line]}
    starts = [0, *(number for number, line in enumerate(lines) if line.startswith("---")), len(lines)]
    for start, end in pairwise(starts):
        if _SECRET_OBJECT.search("".join(lines[start:end]).replace("\r", "")):
            found.update(number for number in range(start, end) if not _SEPARATOR.fullmatch(lines[number]))
    below = None  # the indentation of a key that names a secret, while its value lasts
    for number, line in enumerate(lines):
        indent, previous = len(line) - len(line.lstrip(" -")), lines[number - 1] if number else ""
        below = below if below is not None and (indent > below or line.strip()[:1] in {"", "#"}) else None
        keys = set(_ASSIGNED.findall(line)) - {"key"}  # with a value on its line it names one, as in a selector
        if "value" in keys:
            following = [each for each in lines[number + 1 : number + 2] if not each.lstrip().startswith("-")]
            beside = [line] if line.lstrip().startswith("- {") else [previous, line, *following]
            keys.update(_VARIABLE.findall("".join(beside)))
        words = _PUNCTUATION.sub(" ", previous + line)  # a flag and its value may be two entries of a list
        has_password = any(each in line for each in passwords_in(words)) or passwords_in(line)
        is_named, block = any(map(_is_secret, keys)), _OPENS_BLOCK.match(line)
        if below is not None or has_password or is_named:
            found.add(number)
        if below is None and not line.lstrip().startswith("#") and (is_named or (block and _is_secret(block[1]))):
            below = indent
    return found


def _is_secret(key: str) -> bool:
    return key not in _NO_SECRETS and (names_a_secret(key) or names_a_secret(_WORD_STARTS.sub("_", key)))
