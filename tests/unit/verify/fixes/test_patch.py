"""A hunk's context ends before a secret, also one that the gate does not know, and git still applies it."""

from __future__ import annotations

import subprocess

import pytest

from sim.verify.fixes.change import NoPatchError
from sim.verify.fixes.patch import file_patch


@pytest.mark.parametrize(
    "secret",
    [
        "password: sesame\n",
        "- name: DB_PASSWORD\n  value: sesame\n",
        "- value: sesame\n  name: DB_PASSWORD\n",
        "- --requirepass\n- sesame\n",
        "token: |\n  sesame\n",
        "token: |2 # rotated yearly\n  sesame\n",
        "token: open\n  sesame\n",
        "apiKey: sesame\n",
        'password: "#sesame"\n',
        "secrets: {a: sesame}\n",
        "secrets: &all # of the shop\n  a: sesame\n",
        "secrets:\n# of the shop\n  a: sesame\n",
        "secretGenerator:\n- literals:\n  - A=sesame\n",
        "---\nkind: Secret\ndata: {a: sesame}\n---\n",
    ],
)
def test_a_secret_between_two_changes_is_left_out(tmp_path, secret):
    old = f"z: 0\na: 1\nb: 0\n{secret}c: 1\nd: 0"
    new = old.replace(": 1", ": 2")
    patch = file_patch("my file.yaml", old, new)
    (tmp_path / "my file.yaml").write_text(old)
    subprocess.run(["git", "apply"], input=patch.encode(), cwd=tmp_path, check=True)
    assert "sesame" not in patch
    assert (tmp_path / "my file.yaml").read_text() == new


def test_the_line_before_a_secrets_document_can_change():
    old = "a: 1\n--- # the login\nkind: Secret\ndata: {a: sesame}\n"
    assert file_patch("a", old, old.replace("a: 1", "a: 2")).endswith("+a: 2\n --- # the login\n")


def test_a_change_that_needs_a_secret_as_context_is_refused():
    assert "name: sesame" in file_patch("a", "a: 1\nname: sesame\n", "a: 2\nname: sesame\n")
    with pytest.raises(NoPatchError):
        file_patch("a", "a: 1\npassword: sesame\n", "a: 2\npassword: sesame\n")


@pytest.mark.parametrize(
    "line", ["secretKeyRef: {name: a, key: b}", 'password: "{{ .Values.a }}"', "secrets: []", "topologyKey: zone"]
)
def test_a_line_that_only_refers_to_a_secret_is_context(line):
    assert line in file_patch("a", f"a: 1\n{line}\n", f"a: 2\n{line}\n")
