"""The files of a node: for the kubelet, containerd, the pods' network and DNS. Pure."""

from __future__ import annotations

from sim.cluster.cluster import CLUSTER_DOMAIN, DNS_ADDRESS, FIRST_POD_HOST, Cluster
from sim.cluster.control_plane.settings import LONGEST_BACK_OFF_S
from sim.cluster.resources import Object
from sim.topology.plan.cluster import DNS_POD
from sim.topology.plan.model import LOOPBACK

FOLDER = "/config"
REGISTRY_FOLDER = "/registry"
"""Has the registry's socket."""
ADDRESSES = "/var/lib/cni"
"""The nodes share this folder, and with it the pods' addresses: any of them can have all pods."""
PODS_GROUP = "pods"
PAUSE = "sim/pause:latest"
_REGISTRY = f"http://{LOOPBACK}:5000"
NODE_HEADER = "X-Sim-Node"
IMAGES = "/var/lib/containerd"
ALL_IMAGES = "/var/lib/images-of"
"""Has each node's ``IMAGES`` under its name, read-only; see :mod:`.shared_layers`."""
UNKNOWN_NAME = "unknown-name"
"""In CoreDNS' log, before the address of a pod and a name outside the cluster that it has asked for."""
# It has no upstream: every other name is known not to exist, at once.
COREFILE = f"""\
{CLUSTER_DOMAIN} in-addr.arpa {{
  errors
  kubernetes {{
    kubeconfig {FOLDER}/coredns.conf
    pods insecure
    ttl 0
  }}
}}
. {{
  log . "{UNKNOWN_NAME} {{remote}} {{name}}"
  template ANY ANY {{
    rcode NXDOMAIN
  }}
}}
"""


def registries(node: str) -> str:
    """Returns a node's registry configuration.

    Without the host's table containerd would ignore the file, and ask the registry in the image's name.
    """
    host = f'host."{_REGISTRY}"'
    return f'server = "{_REGISTRY}"\n[{host}]\n[{host}.header]\n{NODE_HEADER} = "{node}"\n'


def kubelet() -> Object:
    return {
        "apiVersion": "kubelet.config.k8s.io/v1beta1",
        "kind": "KubeletConfiguration",
        "authentication": {"x509": {"clientCAFile": f"{FOLDER}/ca.crt"}},
        "tlsCertFile": f"{FOLDER}/kubelet.crt",
        "tlsPrivateKeyFile": f"{FOLDER}/kubelet.key",
        "staticPodPath": f"{FOLDER}/pods",
        "clusterDNS": [DNS_ADDRESS],
        "clusterDomain": CLUSTER_DOMAIN,
        "resolvConf": "",
        "maxPods": 220,
        "cgroupDriver": "cgroupfs",
        "cgroupRoot": f"/{PODS_GROUP}",
        "failCgroupV1": False,
        "failSwapOn": False,
        "oomScoreAdj": 0,
        "nodeLeaseDurationSeconds": 20,
        "serializeImagePulls": False,
        "registryPullQPS": 0,
        "runtimeRequestTimeout": "15m",  # a drill may hold a container's start for ten minutes
        "featureGates": {"KubeletCrashLoopBackOffMax": True},
        "crashLoopBackOff": {"maxContainerRestartPeriod": f"{LONGEST_BACK_OFF_S}s"},
        # Disk and memory are the machine's: their state is no reason to evict a pod or delete an image.
        "evictionHard": dict.fromkeys(("nodefs.available", "nodefs.inodesFree", "imagefs.available"), "0%"),
        "imageGCHighThresholdPercent": 100,
    }


def pod_network(cluster: Cluster) -> Object:
    addresses = {"subnet": cluster.subnet, "rangeStart": cluster.address(FIRST_POD_HOST)}
    # A pod's gateway is its node's end of the link. The subnet's first address is taken: it is the machine's.
    ipam = {
        "type": "host-local",
        "ranges": [[addresses | {"gateway": cluster.address(FIRST_POD_HOST - 1)}]],
        "routes": [{"dst": "0.0.0.0/0"}],
    }
    plugins = [{"type": "ptp", "ipam": ipam}, {"type": "portmap", "capabilities": {"portMappings": True}}]
    return {"cniVersion": "1.0.0", "name": "pods", "plugins": plugins}


def dns_pod() -> Object:
    """A static pod: each node answers its own pods, so neither a drain nor a lost node takes DNS from the others."""
    files = {"program": "/usr/local/bin/coredns", "corefile": f"{FOLDER}/Corefile", "login": f"{FOLDER}/coredns.conf"}
    container = {
        "name": "coredns",
        "image": PAUSE,
        "imagePullPolicy": "IfNotPresent",
        "command": [files["program"], "-conf", files["corefile"]],
        "ports": [{"name": protocol.lower(), "containerPort": 53, "protocol": protocol} for protocol in ("UDP", "TCP")],
        "resources": {"requests": {"cpu": "2"}},  # its weight when the machine is busy
        "securityContext": {"runAsUser": 0},  # only root may read the files
        "volumeMounts": [{"name": name, "mountPath": path, "readOnly": True} for name, path in files.items()],
    }
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "coredns", "namespace": DNS_POD.namespace, "labels": dict(DNS_POD.labels)},
        "spec": {
            "priorityClassName": "system-node-critical",
            "dnsPolicy": "Default",
            "containers": [container],
            "volumes": [{"name": name, "hostPath": {"path": path}} for name, path in files.items()],
        },
    }
