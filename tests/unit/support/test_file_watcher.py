"""Real changes of files, as editors and Git make them."""

import shutil
from pathlib import Path

import pytest

from sim.support.file_watcher import FileWatcher


@pytest.fixture
def source(tmp_path):
    (tmp_path / "source/inner").mkdir(parents=True)
    (tmp_path / "source/inner/app.py").write_text("one")
    return tmp_path / "source"


def _updates(watcher, source):
    """Each batch until there is none, by relative names."""
    batches = (watcher.changes() for _ in range(4))
    return [{str(path.relative_to(source)) for path in batch} for batch in batches if batch]


@pytest.mark.parametrize("temporary", ["app.py~", ".app.py.swp", "4913", "sedX3kQ", "app.py.81723"])
def test_a_save_through_a_temporary_file_is_one_change(source, temporary):
    with FileWatcher([source]) as watcher:
        (source / "inner" / temporary).write_text("two")
        (source / "inner" / temporary).replace(source / "inner/app.py")
        assert _updates(watcher, source) == [{"inner/app.py"}]


def test_what_an_editor_keeps_and_what_is_ignored_is_no_change(source):
    with FileWatcher([source], lambda path: path.suffix == ".log") as watcher:
        for name in (".app.py.swp", "#app.py#", "run.log"):
            (source / name).write_text("")
        assert _updates(watcher, source) == []


def test_a_checkout_is_one_change(source):
    with FileWatcher([source]) as watcher:
        for number in range(2000):
            (source / f"{number}.py").write_text("")
        assert list(map(len, _updates(watcher, source))) == [2000]


def test_a_root_is_watched_again_after_it_was_deleted(source):
    with FileWatcher([source]) as watcher:
        shutil.rmtree(source)
        assert _updates(watcher, source) == [{".", "inner", "inner/app.py"}]
        (source / "inner").mkdir(parents=True)
        assert _updates(watcher, source) == [{".", "inner"}]
        (source / "inner/app.py").write_text("two")
        assert _updates(watcher, source) == [{"inner/app.py"}]


def test_a_folder_that_is_moved_in_has_its_files(source):
    with FileWatcher([source]) as watcher:
        Path(shutil.copytree(source / "inner", source.parent / "other")).rename(source / "other")
        assert _updates(watcher, source) == [{"other", "other/app.py"}]


def test_a_folder_that_is_moved_away_takes_its_files(source):
    with FileWatcher([source]) as watcher:
        (source / "inner").rename(source.parent / "away")
        assert _updates(watcher, source) == [{"inner", "inner/app.py"}]


def test_a_single_file_and_a_root_that_is_added(source):
    settings = source / "sim.toml"
    with FileWatcher([settings]) as watcher:
        settings.write_text("")
        watcher.watch([settings, source / "inner"])
        assert watcher.has_changes()
        (source / "inner/app.py").write_text("two")
        assert _updates(watcher, source) == [{"sim.toml", "inner/app.py"}]
