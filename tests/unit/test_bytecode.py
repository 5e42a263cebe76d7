"""Where Python keeps bytecode when sim was installed by somebody else."""

from __future__ import annotations

import os
import py_compile
import sys
from pathlib import Path

import pytest

from sim.cli import bytecode


@pytest.mark.parametrize(
    ("writable", "compiled", "elsewhere"), [(False, False, True), (False, True, False), (True, False, False)]
)
def test_the_users_cache_takes_only_what_would_be_compiled_each_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, writable: bool, compiled: bool, elsewhere: bool
) -> None:
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    monkeypatch.setattr(sys, "pycache_prefix", None)
    monkeypatch.setattr(os, "environ", {"XDG_CACHE_HOME": str(tmp_path)})
    monkeypatch.setattr(os, "access", lambda *_: writable)  # root may write anywhere
    (tmp_path / "rare.py").touch()
    if compiled:
        py_compile.compile(str(tmp_path / "rare.py"))
    bytecode.keep_bytecode([(tmp_path, "rare.py")])
    expected = str(tmp_path / "sim" / "bytecode") if elsewhere else None
    assert (sys.pycache_prefix, os.environ.get("PYTHONPYCACHEPREFIX")) == (expected, expected)


def test_the_sample_modules_exist() -> None:
    assert all((package / module).is_file() for package, module in bytecode._SAMPLES)
