"""The nodes' program for files, on a real process with an overlay root and a volume, as a container has them."""

from __future__ import annotations

import os
import shutil
import sqlite3
import subprocess
import threading
from contextlib import closing
from types import SimpleNamespace

import pytest

from sim.cluster.inspection.written_files import NodeContainer
from sim.cluster.nodes.files import NodeFiles
from sim.verify.observers.storage.sqlite_copies import opened_copy

APP = NodeContainer("node-1", "abc")
_START = """
mount -t tmpfs layers layers && mkdir -p layers/upper layers/work &&
mount -t overlay overlay -o "lowerdir=$PWD/image,upperdir=$PWD/layers/upper,workdir=$PWD/layers/work" root &&
mount --bind volume root/data && mount --bind -o ro settings root/settings
"""
_WAIT = "chroot 'root' or die; $| = 1; print qq(ready\\n); <STDIN>"


@pytest.fixture
def container(tmp_path):
    if os.geteuid() or not shutil.which("perl") or not shutil.which("unshare"):
        pytest.skip("it needs root, Perl and Linux namespaces")
    for name in ("image/data", "image/settings", "root", "layers", "volume", "settings", "tasks/abc"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "image/of-the-image").write_text("x")
    (tmp_path / "settings/read-only").write_text("x")
    argv = ["unshare", "--mount", "sh", "-c", f'{_START.strip()} && exec perl -e "$0"', _WAIT]
    with subprocess.Popen(argv, cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        if not process.stdout.readline():
            pytest.skip("this machine allows no overlay mount")
        (tmp_path / "tasks/abc/init.pid").write_text(str(process.pid))
        # The node sees the layer's directory; here it is in the process's own mount namespace.
        entering = ["nsenter", "--mount", "--target", str(process.pid)]

        def run(_node, *command):
            return subprocess.run([*entering, *command], stdout=subprocess.PIPE, check=False).stdout

        root = tmp_path.joinpath("/proc", str(process.pid), "root")
        yield SimpleNamespace(files=NodeFiles(run, str(tmp_path / "tasks")), root=root, process=process)


def test_it_lists_the_layer_and_the_writable_volumes_and_nothing_of_the_image(container):
    (container.root / "in the\nlayer").write_bytes(b"SQLite format 3\0 and more")
    (container.root / "data/a%41").write_text("")
    os.mkfifo(container.root / "data/pipe")
    listing = container.files.list_files([APP], ["/"], 10)[APP]
    assert listing.is_complete
    assert [(file.mount_point, file.path, file.size_bytes, file.head[:6]) for file in listing.files] == [
        ("/", "/in the\nlayer", 25, b"SQLite"),
        ("/data", "/data/a%41", 0, b""),
    ]
    assert [file.path for file in container.files.list_files([APP], ["/data/a%41"], 10)[APP].files] == ["/data/a%41"]
    assert container.files.read_files({APP: ["/in the\nlayer", "/data/pipe", "/gone"]}, 99, 10)[APP] == {
        "/in the\nlayer": b"SQLite format 3\0 and more"
    }
    assert container.files.read_files({APP: ["/in the\nlayer"]}, 24, 10)[APP] == {}


def test_no_link_leads_out_of_the_container(container, tmp_path):
    (tmp_path / "outside").mkdir()
    (tmp_path / "outside/file").write_text("of the node")
    (container.root / "data/directory").symlink_to(tmp_path / "outside")
    (container.root / "data/file").symlink_to(tmp_path / "outside/file")
    paths = ["/data/directory/file", "/data/file", f"/../../../..{tmp_path}/outside/file"]
    assert container.files.list_files([APP], ["/", *paths], 10)[APP].files == []
    assert container.files.read_files({APP: paths}, 99, 10)[APP] == {}


def test_a_container_that_has_ended_has_no_complete_listing(container):
    container.process.stdin.close()
    container.process.wait()
    assert not container.files.list_files([APP], ["/"], 10)[APP].is_complete


@pytest.mark.parametrize("journal_mode", ["DELETE", "WAL"])
def test_a_copy_of_a_database_in_use_has_every_committed_row(container, tmp_path, journal_mode):
    committed, stop = [], threading.Event()
    with closing(sqlite3.connect(tmp_path / "volume/a.db", isolation_level=None, check_same_thread=False)) as db:
        db.executescript(
            f"PRAGMA journal_mode = {journal_mode}; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 5;"
            "CREATE TABLE orders (note TEXT)"
        )

        def write():
            while not stop.wait(0.002):
                committed.append(db.execute("INSERT INTO orders VALUES (?)", ["x" * 900]).lastrowid)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            for _ in range(10):
                at_least = len(committed)
                contents = container.files.read_files({APP: ["/data/a.db"]}, 2**24, 10)[APP]
                with opened_copy("/data/a.db", contents, lambda: False) as copy:
                    assert copy.execute("PRAGMA integrity_check").fetchall() == [(b"ok",)]
                    assert copy.execute("SELECT count(*) FROM orders").fetchone()[0] >= at_least
        finally:
            stop.set()
            writer.join()
    assert committed


def test_a_pattern_matches_files_of_the_image_and_follows_links_only_inside_the_container(container, tmp_path):
    (tmp_path / "of-the-node").write_text("of the node")
    (container.root / "data/inside.conf").symlink_to("/settings/read-only")
    (container.root / "data/outside.conf").symlink_to(tmp_path / "of-the-node")
    os.mkfifo(container.root / "data/pipe.conf")
    matched = container.files.match_files(APP, ["/data/*.conf", "/of-the-image", "/gone"], 99, 10)
    assert matched == {"/data/inside.conf": b"x", "/of-the-image": b"x"}
