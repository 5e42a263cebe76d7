"""Decoding of text files: by byte-order mark or declared encoding; what would need a guess is refused."""

from __future__ import annotations

import codecs
from pathlib import Path

import pytest

from sim.errors import BadInput
from sim.support.decoding import UndecodableError, decode_text
from sim.topology.load import load_topology, topology_text

TEXT = "# entrepôt\nname: café\nnote: «80 %» 蝴蝶\n"
FRENCH = "# entrepôt\nname: café\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-32", "utf-16-le", "utf-16-be", "utf-32-le"])
def test_unicode_encodings_are_detected_with_and_without_byte_order_mark(encoding: str) -> None:
    assert decode_text(TEXT.encode(encoding)) == TEXT


def test_big_endian_utf16_with_byte_order_mark_is_decoded() -> None:
    assert decode_text(codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be")) == TEXT


@pytest.mark.parametrize(
    ("declaration", "encoding"),
    [
        ("# coding: cp1252", "cp1252"),
        ("# -*- coding: latin-1 -*-", "latin-1"),
        ("# vim: set fileencoding=cp1252 :", "cp1252"),
        ("# platform\n# coding: mac-roman", "mac-roman"),
    ],
)
def test_encoding_declared_in_the_first_two_lines_is_used(declaration: str, encoding: str) -> None:
    """In the notations of Python, Emacs and Vim."""
    text = f"{declaration}\n{FRENCH}"
    assert decode_text(text.encode(encoding)) == text


@pytest.mark.parametrize(
    ("content", "place", "message"),
    [
        (FRENCH.encode("cp1252"), (1, 9), "not UTF-8 text"),
        ("é: 1\nà: café\n".encode() + b"b: \xe9t\xe9\n", (3, 4), "not UTF-8 text"),
        (b"# coding: klingon\na: \xe9\n", (1, 1), "no code page is called 'klingon'"),
        (b"# coding: ascii\na: \xe9\n", (2, 4), "not ascii text"),
        (b"# coding: rot13\na: \xe9\n", (1, 1), "no code page is called 'rot13'"),
        (f"# coding: cp1252\n{FRENCH}".encode(), (1, 1), "name cp1252, but it is UTF-8"),
        (b"\x7fELF\0\1", (1, 1), "a binary file (a zero byte at offset 4)"),
        ("a: é\n".encode("utf-16")[:-1], (1, 5), "not whole UTF-16 text"),
    ],
)
def test_undecodable_text_is_refused_with_line_column_and_reason(
    content: bytes, place: tuple[int, int], message: str
) -> None:
    """The column counts characters, not bytes."""
    with pytest.raises(UndecodableError) as refused:
        decode_text(content)
    assert (refused.value.line, refused.value.column) == place
    assert message in refused.value.message


@pytest.mark.parametrize("declaration", [b"", b"# coding: ascii\n"])
def test_the_error_quotes_nothing_of_the_content(declaration: bytes) -> None:
    """The byte may be in a password, so two files that differ only in their values get the same message."""
    messages = set()
    for password in ("sésame-ouvre", "tür-geh-auf"):
        with pytest.raises(UndecodableError) as refused:
            decode_text(declaration + f"password: {password}\n".encode("cp1252"))
        messages.add(refused.value.message)
    assert len(messages) == 1


def test_topology_in_another_encoding_loads_the_same(tmp_path: Path) -> None:
    """One is UTF-16. The other has undeclared cp1252 bytes in a comment only, where no value can be misread."""
    packaged, file = load_topology(), tmp_path / "mine.yaml"
    for content in (topology_text().encode("utf-16"), "# entrepôt\n".encode("cp1252") + topology_text().encode()):
        file.write_bytes(content)
        assert load_topology(file) == packaged


def test_topology_value_in_an_undeclared_encoding_is_refused(tmp_path: Path) -> None:
    file = tmp_path / "mine.yaml"
    file.write_bytes(topology_text().replace("More than 80 %", "Plus de 80 % occupés", 1).encode("cp1252"))
    with pytest.raises(BadInput, match=r"mine\.yaml:\d+:\d+: not UTF-8 text, and nothing says"):
        load_topology(file)
