"""``--deploy`` is refused unless every PVC, wherever it is declared, is certain to get a new volume."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from click.testing import CliRunner, Result

from sim.cli.verify.command import verify_manifests
from sim.cluster.ephemeral import preflight
from sim.cluster.ephemeral.site import DeploySite
from sim.cluster.ephemeral.storage import STORAGE_CLASSES, require_new_volumes
from sim.cluster.nodes.system_objects import DRIVER
from sim.cluster.resources import BETA_CLASS, VOLUMES
from sim.cluster.shared.limits import RunLimits
from sim.errors import BadInput
from sim.verify.context import RunState
from sim.verify.deployment.cluster_source import drilled_cluster
from sim.verify.deployment.requested_claims import requested_claims
from tests.unit.samples.confined import confined_inventory, rabbitmq_cluster
from tests.unit.samples.stored_cluster import StoredCluster, stored_cluster
from tests.unit.samples.verifications.verify_live_sample import Object, deployment, inventory_of, made

_LOCAL_PATH, _NFS, _EFS = "rancher.io/local-path", "nfs.csi.k8s.io", "efs.csi.aws.com"
_IS_DEFAULT = {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StoredCluster]:
    """It has the default class ``standard``, and ``kept``, which retains its volumes."""
    with stored_cluster(tmp_path, monkeypatch) as stored:
        stored.add(STORAGE_CLASSES, "", "standard", _IS_DEFAULT, provisioner=_LOCAL_PATH)
        stored.add(STORAGE_CLASSES, "", "kept", provisioner=_LOCAL_PATH, reclaimPolicy="Retain")
        yield stored


def _pvc(storage_class: str | None = None) -> Object:
    return made("PersistentVolumeClaim", "data", spec={"storageClassName": storage_class})


def _require(cluster: StoredCluster, manifest: Object, chosen: str = "", trusted: tuple[str, ...] = ()) -> None:
    require_new_volumes(cluster.api, requested_claims(inventory_of(manifest), {"shop"}, chosen), trusted)


def _declaring(where: str, storage_class: str) -> Object:
    """A manifest that has a PVC of that class there."""
    template = {"metadata": {"name": "data"}, "spec": {"storageClassName": storage_class}}
    annotated = {"metadata": {"name": "data", "annotations": {BETA_CLASS: storage_class}}, "spec": {}}
    pod = {"volumes": [{"name": "data", "ephemeral": {"volumeClaimTemplate": {"spec": template["spec"]}}}]}
    return {
        "PVC": _pvc(storage_class),
        "StatefulSet": made("StatefulSet", "db", "apps/v1", spec={"volumeClaimTemplates": [template]}),
        "annotation": made("StatefulSet", "db", "apps/v1", spec={"volumeClaimTemplates": [annotated]}),
        "ephemeral": deployment("web", pod=pod),
        "persistence": rabbitmq_cluster(persistence={"storageClassName": storage_class}),
        "override": rabbitmq_cluster(override={"statefulSet": {"spec": {"volumeClaimTemplates": [template]}}}),
        "override's pod": rabbitmq_cluster(override={"statefulSet": {"spec": {"template": {"spec": pod}}}}),
    }[where]


@pytest.mark.parametrize(
    "where", ["PVC", "StatefulSet", "annotation", "ephemeral", "persistence", "override", "override's pod"]
)
def test_every_pvc_counts_and_gets_the_chosen_class(cluster: StoredCluster, where: str) -> None:
    with pytest.raises(BadInput, match="kept retains volumes") as raised:
        _require(cluster, _declaring(where, "kept"))
    assert raised.value.next_step == "--storage-class standard"

    _require(cluster, _declaring(where, "standard"))
    _require(cluster, _declaring(where, "kept"), chosen="standard")
    applied = str(confined_inventory(inventory_of(_declaring(where, "kept")), "standard").objects)
    assert ("'kept'" in applied, "'storageClassName': 'standard'" in applied) == (False, True)


@pytest.mark.parametrize(("persistence", "classes"), [(None, ["fast"]), ({"storage": "0"}, [])])
def test_a_rabbitmq_cluster_has_a_pvc_unless_its_storage_is_zero(
    persistence: Object | None, classes: list[str]
) -> None:
    claims = requested_claims(inventory_of(rabbitmq_cluster(persistence=persistence)), {"shop"}, "fast")
    assert [claim.storage_class for claim in claims] == classes


@pytest.mark.parametrize(
    ("provisioner", "reusing", "unique"),
    [
        (_NFS, {"subDir": "${pvc.metadata.namespace}/${pvc.metadata.name}"}, {"subDir": "${pv.metadata.name}"}),
        (_NFS, {"subdir": "shared"}, {"share": "/exports"}),
        (_EFS, {"reuseAccessPoint": "true"}, {"reuseAccessPoint": "false"}),
        (_EFS, {"ensureUniqueDirectory": "false"}, {"subPathPattern": "${.PVC.name}", "ensureUniqueDirectory": "true"}),
        (_LOCAL_PATH, {"pathPattern": "{{ .PVC.Namespace }}/{{ .PVC.Name }}/"}, {"pathPattern": "{{ .PVName }}"}),
        ("k8s-sigs.io/nfs-subdir-external-provisioner", {"pathPattern": "${.PVC.UID}"}, {"onDelete": "delete"}),
        ("file.csi.azure.com", {"shareName": "orders"}, {"shareNamePrefix": "orders"}),
        ("blob.csi.azure.com", {"containerName": "orders"}, {"skuName": "Standard_LRS"}),
        ("disk.csi.azure.com", {"diskName": "orders"}, {"skuName": "Standard_LRS"}),
        ("driver.longhorn.io", {"fromBackup": "s3://backups"}, {"fromBackup": ""}),
        ("csi.example.org", {"nameTemplate": "{{ .PVC.Name }}"}, {"nameTemplate": "{{ .PVC.UID }}"}),
    ],
)
def test_parameter_that_reuses_a_path_is_refused_despite_choice_and_consent(
    cluster: StoredCluster, provisioner: str, reusing: Object, unique: Object
) -> None:
    cluster.add(STORAGE_CLASSES, "", "reusing", provisioner=provisioner, parameters=reusing)
    cluster.add(STORAGE_CLASSES, "", "unique", provisioner=provisioner, parameters=unique)

    with pytest.raises(BadInput, match=f"existing data, by its parameter {next(iter(reusing))}") as raised:
        _require(cluster, _pvc(), chosen="reusing", trusted=(provisioner,))
    assert "trusted_provisioners" not in raised.value.next_step
    _require(cluster, _pvc(), chosen="unique", trusted=(provisioner,))


@pytest.mark.parametrize(
    ("provisioner", "parameters"),
    [
        (DRIVER, {}),
        ("k8s.io/minikube-hostpath", {}),
        ("openebs.io/local", {}),
        ("ebs.csi.aws.com", {"type": "gp3", "csi.storage.k8s.io/fstype": "xfs", "tagSpecification_1": "a=b"}),
        ("kubernetes.io/aws-ebs", {"type": "gp2", "fsType": "ext4"}),
        ("pd.csi.storage.gke.io", {"type": "pd-balanced"}),
        ("disk.csi.azure.com", {"skuname": "StandardSSD_LRS"}),
        ("rook-ceph.rbd.csi.ceph.com", {"clusterID": "rook-ceph", "pool": "replicas", "imageFormat": "2"}),
        ("driver.longhorn.io", {"numberOfReplicas": "3", "fromBackup": "", "dataEngine": "v1"}),
    ],
)
def test_known_provisioner_needs_no_consent(cluster: StoredCluster, provisioner: str, parameters: Object) -> None:
    cluster.add(STORAGE_CLASSES, "", "usual", provisioner=provisioner, parameters=parameters)
    _require(cluster, _pvc("usual"))


@pytest.mark.parametrize(
    ("provisioner", "parameters", "configuration", "unknown"),
    [
        (_NFS, {}, "", f"the provisioner {_NFS}"),
        ("ebs.csi.aws.com", {"adoptExisting": "true"}, "", "the parameter adoptExisting"),
        ("openebs.io/local", {}, '- name: StorageType\n  value: "device"', "the block devices"),
    ],
)
def test_what_sim_does_not_know_needs_consent_by_name(
    cluster: StoredCluster, provisioner: str, parameters: Object, configuration: str, unknown: str
) -> None:
    metadata = {"annotations": {"cas.openebs.io/config": configuration}}
    cluster.add(STORAGE_CLASSES, "", "odd", metadata, provisioner=provisioner, parameters=parameters)

    with pytest.raises(BadInput, match=f"does not know {unknown}") as raised:
        _require(cluster, _pvc("odd"), trusted=("another",))
    assert f'trusted_provisioners = ["another", "{provisioner}"]' in raised.value.next_step
    _require(cluster, _pvc("odd"), trusted=(provisioner,))


def test_the_default_class_is_the_one_that_admission_chooses(cluster: StoredCluster) -> None:
    _require(cluster, _pvc())
    by_beta_annotation = {"annotations": {"storageclass.beta.kubernetes.io/is-default-class": "true"}}
    cluster.add(STORAGE_CLASSES, "", "nfs", by_beta_annotation, provisioner=_NFS)
    with pytest.raises(BadInput, match="StorageClass nfs might"):
        _require(cluster, _pvc())


@pytest.mark.parametrize(
    ("name", "refusal"), [("gp3", "no StorageClass gp3"), ("local", "bind existing"), ("spare", "bind existing")]
)
def test_class_that_is_missing_or_has_existing_volumes_is_refused(
    cluster: StoredCluster, name: str, refusal: str
) -> None:
    cluster.add(STORAGE_CLASSES, "", "local", provisioner="kubernetes.io/no-provisioner")
    cluster.add(STORAGE_CLASSES, "", "spare", provisioner=_LOCAL_PATH)
    cluster.add(VOLUMES, "", "unclaimed", spec={"storageClassName": "spare"})
    with pytest.raises(BadInput, match=refusal):
        _require(cluster, _pvc(name))
    _require(cluster, _pvc(name), chosen="standard")


@pytest.mark.parametrize("phase", ["Available", "Released"])
@pytest.mark.parametrize(
    ("where", "name"),
    [
        ("PVC", "data"),
        ("StatefulSet", "data-db-0"),
        ("ephemeral", "web-5d9c-x7k2p-data"),
        ("persistence", "persistence-broker-server-2"),
        ("override", "data-broker-server-0"),
    ],
)
def test_volume_that_names_a_pvc_is_refused(cluster: StoredCluster, where: str, name: str, phase: str) -> None:
    def add_volume(volume: str, namespace: str, claim: str) -> None:
        spec = {"storageClassName": "kept", "claimRef": {"namespace": namespace, "name": claim}}
        cluster.add(VOLUMES, "", volume, spec=spec, status={"phase": phase})

    add_volume("of-another-namespace", "bank", name)
    add_volume("of-another-pvc", "shop", "uploads")
    _require(cluster, _declaring(where, "standard"))

    add_volume("orders", "shop", name)
    with pytest.raises(BadInput, match=f"shop/{name} could get the data of the PersistentVolume orders"):
        _require(cluster, _declaring(where, "standard"))


def test_pvcs_need_the_permission_to_list_volumes(cluster: StoredCluster) -> None:
    cluster.reject("GET", "/persistentvolumes", 403)
    _require(cluster, deployment("web"))
    with pytest.raises(BadInput, match="may not list the PersistentVolumes"):
        _require(cluster, _pvc())
    assert "persistentvolumes'" in str(preflight.cluster_role()["rules"])


def test_manifests_that_the_command_has_not_seen_are_checked_too(cluster: StoredCluster) -> None:
    """A fix may add a PVC, and is proved in namespaces of its own."""

    def open_cluster(storage_class: str):
        options = SimpleNamespace(shared=None, deploy=DeploySite("staging", RunLimits()))
        inventory = inventory_of(_pvc(storage_class))
        return drilled_cluster(SimpleNamespace(options=options, inventory=inventory, say=print, state=RunState()))

    with pytest.raises(BadInput, match="retains volumes"), open_cluster("kept"):
        pass
    assert cluster.writes() == []
    with open_cluster("standard") as deployed:
        assert "shop" in deployed.namespaces


def test_consent_comes_from_the_settings_and_a_dry_run_lists_what_is_dropped(
    cluster: StoredCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def dry_run(settings: str) -> Result:
        Path("sim.toml").write_text(settings)
        arguments = ["all.yaml", "--no-topology", "--context", "staging", "--deploy", "--dry-run"]
        return CliRunner().invoke(verify_manifests, arguments)

    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("SIM_PROJECT", raising=False)
    cluster.add(STORAGE_CLASSES, "", "nfs", provisioner=_NFS)
    Path("all.yaml").write_text(yaml.safe_dump_all([_pvc("nfs"), deployment("web", pod={"schedulerName": "volcano"})]))

    assert "does not know the provisioner" in str(dry_run("").exception)
    assert "trusted_provisioners cannot be" in str(dry_run(f'trusted_provisioners = "{_NFS}"').exception)
    preview = dry_run(f'trusted_provisioners = ["{_NFS}"]').stdout
    assert "Applies PersistentVolumeClaim shop/data" in preview
    assert "Note: spec.template.spec.schedulerName=volcano dropped: not on the allow-list (web)" in preview
    assert cluster.writes() == []
