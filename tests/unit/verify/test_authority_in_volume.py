"""sim's authority replaces one file of a volume, and adds no other."""

from pathlib import PurePosixPath
from types import SimpleNamespace

import pytest

from sim.verify.supplied.trust import _replace_in_volume


@pytest.mark.parametrize("files", [["ca.pem"], ["client.pem", "ca.pem"]])
@pytest.mark.parametrize("containers", [1, 2])
def test_the_volume_keeps_its_files(files, containers):
    items = [{"key": file, "path": file} for file in files]
    volume = {"name": "tls", "secret": {"secretName": "own", "items": items}}
    mount = SimpleNamespace(volume="tls", kind="secret", path="/tls", sub_path="")
    container = SimpleNamespace(mount_over=lambda _: mount)
    for _ in range(containers):
        assert _replace_in_volume(PurePosixPath("/tls/ca.pem"), container, {"volumes": [volume]})
    listed = [[item["path"] for item in source["secret"]["items"]] for source in volume["projected"]["sources"]]
    assert listed == [[file] for file in files]
