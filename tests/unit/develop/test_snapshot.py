"""A snapshot is read to its end before anything is done with it, and its paths stay inside its volumes."""

import io
import tarfile
from contextlib import nullcontext, suppress

import pytest

from sim.develop.snapshot import StackSnapshot, _if_restorable
from sim.errors import BadInput, RigError
from sim.stacks.saved.checkpoints import Checkpoint
from sim.stacks.saved.snapshot_file import OF_MANIFESTS, opened, write_archive

_ID = "0123456789abcdef"
_PVC, _CONTAINER = f"{_ID}/pvc,data", f"{_ID}/container,web"
_DIRECTORIES = [(name, tarfile.DIRTYPE, "") for name in (_ID, _PVC, _CONTAINER)]
_FILE, _LINK, _HARD_LINK = tarfile.REGTYPE, tarfile.SYMTYPE, tarfile.LNKTYPE


def _packed(entries):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, kind, target in entries:
            member = tarfile.TarInfo(name)
            member.type, member.linkname = kind, target
            archive.addfile(member)
    return packed.getvalue()


def _read(folder, entries, rows="rows/cache/0", directories=_DIRECTORIES, **checkpoint):
    checkpoint = {"id": _ID, "version": "", "directories": ["pvc,data", "container,web"]} | checkpoint
    with write_archive(folder / "s", OF_MANIFESTS) as writer:
        writer.describe(
            {
                "id": "shop",
                "checkpoint": checkpoint,
                "rows": [rows],
                "workloads": [],
                "objects": [],
                "sources": None,
                "images": {},
            }
        )
        writer.add_member("files.tar", [_packed([*directories, *entries])])
        writer.add_member(rows, [b"[]\n"])
    with opened(folder / "s") as file:
        return StackSnapshot.read(file)


def test_links_that_servers_make_are_accepted(tmp_path):
    entries = [
        (f"{_PVC}/table", _FILE, ""),
        (f"{_PVC}/same", _HARD_LINK, f"{_PVC}/table"),
        (f"{_PVC}/mysql.sock", _LINK, "/run/mysqld/mysqld.sock"),
        (f"{_CONTAINER}/layer", tarfile.DIRTYPE, ""),
    ]
    assert _read(tmp_path, entries).saved.id == "shop"


def test_a_device_as_in_a_chroot_is_accepted(tmp_path):
    assert _read(tmp_path, [(f"{_PVC}/null", tarfile.CHRTYPE, "")]).saved.id == "shop"


@pytest.mark.parametrize(("directories", "is_whole"), [(_DIRECTORIES, True), (_DIRECTORIES[:2], False)])
def test_a_save_fails_for_an_archive_that_a_restore_would_refuse(directories, is_whole):
    checkpoint = Checkpoint(id=_ID, version="", directories={"pvc,data", "container,web"})
    packed = _packed(directories)
    with nullcontext() if is_whole else pytest.raises(RigError, match="was not saved"):
        assert b"".join(_if_restorable(iter([packed]), checkpoint)) == packed


@pytest.mark.parametrize(
    "entries",
    [
        [(f"{_PVC}/../other", _FILE, "")],
        [("/etc/hosts", _FILE, "")],
        [(f"{_ID}/pvc,unlisted", tarfile.DIRTYPE, "")],
        [(f"{_PVC}/out", _LINK, "/etc"), (f"{_PVC}/out/hosts", _FILE, "")],
        [
            (f"{_PVC}/out", _LINK, "/etc"),
            (f"{_PVC}/same", _HARD_LINK, f"{_PVC}/out"),
            (f"{_PVC}/same/hosts", _FILE, ""),
        ],
        [(f"{_PVC}/same", _HARD_LINK, "/etc/hosts")],
        [(_PVC, _LINK, "/")],
        [(f"{_CONTAINER}/layer", _LINK, "/")],
    ],
)
def test_a_path_that_leaves_its_volume_is_refused(tmp_path, entries):
    with pytest.raises(BadInput, match="leaves its volume"):
        _read(tmp_path, entries)


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        ({"rows": "rows/../../other"}, "leaves its folder"),
        ({"directories": _DIRECTORIES[:2]}, "container,web is missing"),
        ({"id": "../other"}, "no valid id"),
        ({"pods": 3}, "has a wrong checkpoint.pods"),
    ],
)
def test_other_damage_is_refused(tmp_path, damage, message):
    with pytest.raises(BadInput, match=message):
        _read(tmp_path, [], **damage)


def test_a_changed_byte_anywhere_is_bad_input_or_of_no_consequence(tmp_path):
    whole = _read(tmp_path, [(f"{_PVC}/table", _FILE, "")])
    content = (tmp_path / "s").read_bytes()
    for place in range(len(content)):
        (tmp_path / "s").write_bytes(content[:place] + bytes([content[place] ^ 0xFF]) + content[place + 1 :])
        with suppress(BadInput), opened(tmp_path / "s") as file:
            found = StackSnapshot.read(file)
            assert (found.saved, found.size_bytes) == (whole.saved, whole.size_bytes)
            assert list(file.chunks("rows/cache/0")) == [b"[]\n"]
