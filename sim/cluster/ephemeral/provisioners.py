"""What sim knows of provisioners and their StorageClass parameters: whether each PVC gets a new, empty volume. Pure.

Parameter names are compared in lower case, as many drivers do.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from fnmatch import fnmatchcase

from sim.cluster.resources import Object

_EBS = (
    "type iops iopsPerGB allowAutoIOPS* throughput encrypted kmsKeyId blockExpress blockSize inodeSize bytesPerInode"
    " numberOfInodes ext4* tagSpecification_* volumeInitializationRate zone zones"
)
_GCE_PD = (
    "type replication-type disk-encryption-kms-key labels resource-tags provisioned-iops-on-create"
    " provisioned-throughput-on-create use-allowed-disk-topolog* zone zones"
)
_AZURE_DISK = (
    "skuName storageAccountType kind cachingMode location resourceGroup subscriptionID tags DiskIOPSReadWrite"
    " DiskMBpsReadWrite LogicalSectorSize diskEncryptionSetID diskEncryptionType writeAcceleratorEnabled perfProfile"
    " networkAccessPolicy publicNetworkAccess diskAccessID enableBursting enablePerformancePlus maxShares"
)
_LONGHORN = (
    "numberOfReplicas staleReplicaTimeout mkfsParams migratable encrypted dataLocality replicaAutoBalance diskSelector"
    " nodeSelector unmapMarkSnapChainRemoved disableRevisionCounter replica*SoftAntiAffinity nfsOptions dataEngine"
    " freeze*ForSnapshot backupTargetName recurringJobSelector"
)
_CEPH_RBD = (
    "clusterID pool dataPool imageFormat imageFeatures mkfsOptions mounter tryOtherMounters mapOptions unmapOptions"
    " volumeNamePrefix encrypted encryptionType encryptionKMSID topologyConstrainedPools stripeUnit stripeCount"
    " objectSize"
)
_OPENEBS_LOCAL = "openebs.io/local"
_KNOWN: Mapping[str, str] = {
    "volumes.sim.local": "",
    "rancher.io/local-path": "nodePath pathPattern",
    "k8s.io/minikube-hostpath": "",
    "docker.io/hostpath": "",
    "microk8s.io/hostpath": "pvDir",
    "hostpath.csi.k8s.io": "kind",
    _OPENEBS_LOCAL: "",
    "local.csi.openebs.io": "storage volgroup vgpattern thinProvision shared",
    "zfs.csi.openebs.io": "poolname recordsize volblocksize compression dedup thinProvision shared",
    "driver.longhorn.io": _LONGHORN,
    "rbd.csi.ceph.com": _CEPH_RBD,
    "*.rbd.csi.ceph.com": _CEPH_RBD,
    "ebs.csi.aws.com": _EBS,
    "ebs.csi.eks.amazonaws.com": _EBS,
    "kubernetes.io/aws-ebs": _EBS,
    "pd.csi.storage.gke.io": _GCE_PD,
    "kubernetes.io/gce-pd": _GCE_PD,
    "disk.csi.azure.com": _AZURE_DISK,
    "kubernetes.io/azure-disk": _AZURE_DISK,
    "dobs.csi.digitalocean.com": "",
    "csi.hetzner.cloud": "labels",
    "cinder.csi.openstack.org": "type availability",
    "kubernetes.io/cinder": "type availability",
    "csi.vsphere.vmware.com": "storagePolicyName datastoreURL",
}
"""A provisioner that creates a volume for each PVC → its parameters that do not change that. Both are patterns."""
_OF_ANY_PROVISIONER = "fsType csi.storage.k8s.io/*"

_CSI_VOLUME_NAME = r"\$\{pv\.metadata\.name\}"
_TEMPLATE_VOLUME_NAME = r"\{\{-?\s*\.(PVName|PVC\.UID|volume\.Name)\s*-?\}\}"
_NO_VALUE = r"^$"
_SAFE_ONLY_WITH: Mapping[str, str] = {
    "subDir": _CSI_VOLUME_NAME,
    "shareName": _CSI_VOLUME_NAME,
    "folderName": _CSI_VOLUME_NAME,
    "containerName": _CSI_VOLUME_NAME,
    "pathPattern": _TEMPLATE_VOLUME_NAME,
    "*nameTemplate": _TEMPLATE_VOLUME_NAME,
    "idTemplate": _TEMPLATE_VOLUME_NAME,
    "reuseAccessPoint": r"(?i)^(false|f|0)$",
    "ensureUniqueDirectory": r"(?i)^(true|t|1)$",
    "diskName": _NO_VALUE,
    "volumeName": _NO_VALUE,
    "volumeID": _NO_VALUE,
    "volumeHandle": _NO_VALUE,
    "snapshotID": _NO_VALUE,
    "fromBackup": _NO_VALUE,
    "dataSource": _NO_VALUE,
    "backingImage": _NO_VALUE,
}
"""A parameter that can fix or reuse a path or a volume, with any provisioner → what its value must match not to."""


def reusing_parameter(storage_class: Object) -> str:
    """The parameter, with its value, by which a new PVC could get existing data; empty if it has none."""
    for name, value in _parameters(storage_class).items():
        for pattern, safe_value in _SAFE_ONLY_WITH.items():
            if _is_among(name, pattern) and not re.search(safe_value, value):
                return f"{name}: {value}"
    return ""


def what_is_unknown(storage_class: Object) -> str:
    """What keeps sim from knowing that the class creates new volumes; empty if it knows."""
    provisioner = storage_class["provisioner"]
    harmless = next((names for pattern, names in _KNOWN.items() if fnmatchcase(provisioner, pattern)), None)
    if harmless is None:
        return f"the provisioner {provisioner}"
    if provisioner == _OPENEBS_LOCAL and _claims_block_devices(storage_class):
        return f"the block devices that {provisioner} claims"
    for name in _parameters(storage_class):
        if not _is_among(name, f"{harmless} {_OF_ANY_PROVISIONER}"):
            return f"the parameter {name} of {provisioner}"
    return ""


def _parameters(storage_class: Object) -> dict[str, str]:
    """Returns the parameters with a value: Longhorn's default class has ``fromBackup: ""``."""
    return {name: value for name, value in (storage_class.get("parameters") or {}).items() if value}


def _is_among(name: str, patterns: str) -> bool:
    return any(fnmatchcase(name.lower(), pattern) for pattern in patterns.lower().split())


def _claims_block_devices(storage_class: Object) -> bool:
    configuration = (storage_class["metadata"].get("annotations") or {}).get("cas.openebs.io/config", "")
    return re.search(r"value:\s*[\"']?device\b", configuration) is not None
