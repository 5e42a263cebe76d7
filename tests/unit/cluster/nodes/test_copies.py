"""No container that runs is left out of a node's list."""

import json

import pytest

from sim.cluster.nodes.copies import parse_containers
from sim.errors import Unreachable

_VOLUME = "/var/lib/containerd/io.containerd.grpc.v1.cri/containers/a1/volumes/b2"
_SPEC = {
    "id": "a1",
    "annotations": {"io.kubernetes.cri.container-name": "db", "io.kubernetes.cri.sandbox-uid": "pod"},
    "mounts": [{"destination": "/data", "source": _VOLUME}, {"destination": "/proc", "source": "proc"}],
}
_MOUNT = "overlay /run/tasks/a1/rootfs overlay rw,lowerdir=/image,upperdir=/upper,workdir=/work 0 0"


def _parsed(status, specs, mounts):
    lists = specs, mounts, [{"id": "a1", "status": status, "pid": 7}]
    return list(parse_containers("node-1", "\n".join(map(json.dumps, lists))))


def test_a_container_has_its_layer_and_its_images_volumes():
    (container,) = _parsed("running", [_SPEC], [_MOUNT])
    assert container.directories == {"upper": "/upper", "%2Fdata": _VOLUME}


@pytest.mark.parametrize(("specs", "mounts"), [([], [_MOUNT]), ([_SPEC], [])])
def test_only_a_container_that_has_stopped_may_lack_its_files(specs, mounts):
    assert _parsed("stopped", specs, mounts) == []
    with pytest.raises(Unreachable) as raised:
        _parsed("running", specs, mounts)
    assert raised.value.evidence == f"a1 is running, and has no {'root file system' if specs else 'spec'}"
