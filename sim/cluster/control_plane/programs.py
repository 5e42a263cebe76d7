"""The command lines of etcd, the API server, the controller manager, the scheduler and metrics-server. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sim.cluster.cluster import API_HOST, CLUSTER_DOMAIN, INNER_API_PORT, SERVICE_SUBNET, Cluster
from sim.cluster.control_plane import settings
from sim.cluster.control_plane.certificates import FRONT_PROXY, METRICS_SERVER
from sim.topology.plan.model import LOOPBACK

ETCD, API_SERVER = "etcd", "kube-apiserver"
CONTROLLER_MANAGER, SCHEDULER = "kube-controller-manager", "kube-scheduler"
CONTROLLERS = (CONTROLLER_MANAGER, SCHEDULER, METRICS_SERVER)
PROGRAMS = (ETCD, API_SERVER, *CONTROLLERS)

METRICS_PORT = 4443
PKI_PATH = "/pki"
"""The working directory of all programs but etcd."""
ETCD_PATH = "/etcd"
"""etcd's working directory, with its data and its sockets: a volume that only the API server shares."""

# etcd wants "host:port" even of a Unix socket, and takes that as the file's name.
_CLIENT_SOCKET, _PEER_SOCKET = "client:0", "peer:0"
_UNTHROTTLED = {"kube-api-qps": "2000", "kube-api-burst": "2000"}
_WITHOUT_KUBELETS = {
    # The other controllers would evict the pods of silent nodes, and delete those whose owners were not loaded.
    CONTROLLER_MANAGER: _UNTHROTTLED | {"controllers": "deployment,replicaset,statefulset,daemonset,resourcequota"},
    SCHEDULER: _UNTHROTTLED,
}


def of_cluster(cluster: Cluster, programs: Sequence[str] = PROGRAMS) -> tuple[str, ...]:
    """Returns those of the programs that it has."""
    return tuple(program for program in programs if program != METRICS_SERVER or cluster.has_metrics)


def address_of(program: str, cluster: Cluster) -> str:
    """Returns the program's address in the cluster's network; etcd has none."""
    return cluster.address(API_HOST + PROGRAMS.index(program) - PROGRAMS.index(API_SERVER))


def command(program: str, cluster: Cluster) -> list[str]:
    flags = {
        ETCD: _etcd(),
        API_SERVER: _api_server() | (_with_nodes(cluster) if cluster.subnet else _alone()),
        METRICS_SERVER: _metrics_server(),
        CONTROLLER_MANAGER: _controller(program) | _controller_manager(),
        SCHEDULER: _controller(program),
    }[program]
    if not cluster.subnet:
        flags = {**flags, **_WITHOUT_KUBELETS.get(program, {})}
    return [program, *(f"--{name}={value}" for name, value in flags.items())]


def _etcd() -> Mapping[str, str]:
    return {
        "name": "sim",
        "data-dir": "data",
        "listen-client-urls": f"unix://{_CLIENT_SOCKET}",
        "advertise-client-urls": f"unix://{_CLIENT_SOCKET}",
        "listen-peer-urls": f"unix://{_PEER_SOCKET}",
        "initial-advertise-peer-urls": f"unix://{_PEER_SOCKET}",
        "initial-cluster": f"sim=unix://{_PEER_SOCKET}",
        "enable-grpc-gateway": "false",
        # A single member still waits for an election timeout before it elects itself.
        "heartbeat-interval": "50",
        "election-timeout": "250",
        # The data need not survive a power failure, and a busy disk must not stall the API.
        "unsafe-no-fsync": "true",
        "log-level": "warn",
    }


def _alone() -> dict[str, str]:
    return {
        "advertise-address": LOOPBACK,
        "secure-port": str(INNER_API_PORT),
        "endpoint-reconciler-type": "none",  # a loopback address cannot be an endpoint
    }


def _with_nodes(cluster: Cluster) -> dict[str, str]:
    return {
        "advertise-address": address_of(API_SERVER, cluster),
        "secure-port": str(INNER_API_PORT),
        "enable-aggregator-routing": "true",  # its container has no Service addresses
        # A tag means what the local engine has under it now, not what a node has pulled before.
        "enable-admission-plugins": "NodeRestriction,AlwaysPullImages",
        "feature-gates": "MutatingAdmissionPolicy=true",
        "runtime-config": "admissionregistration.k8s.io/v1beta1=true",
    }


def _metrics_server() -> dict[str, str]:
    kubeconfigs = ("kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig")
    return dict.fromkeys(kubeconfigs, f"{METRICS_SERVER}.conf") | {
        "secure-port": str(METRICS_PORT),
        "tls-cert-file": f"{METRICS_SERVER}.crt",
        "tls-private-key-file": f"{METRICS_SERVER}.key",
        "kubelet-preferred-address-types": "InternalIP",
        "metric-resolution": f"{settings.METRICS_WINDOW_S}s",
        "kubelet-request-timeout": f"{settings.METRICS_WINDOW_S // 2}s",
    }


def _api_server() -> dict[str, str]:
    return {
        "etcd-servers": f"unix://{ETCD_PATH}/{_CLIENT_SOCKET}",
        "service-cluster-ip-range": SERVICE_SUBNET,
        "tls-cert-file": "kube-apiserver.crt",
        "tls-private-key-file": "kube-apiserver.key",
        "client-ca-file": "ca.crt",
        "authorization-mode": "Node,RBAC",
        "allow-privileged": "true",  # as in most clusters: refusing such a pod is left to admission
        "profiling": "false",
        "service-account-issuer": f"https://kubernetes.default.svc.{CLUSTER_DOMAIN}",
        "service-account-key-file": "service-accounts.key",
        "service-account-signing-key-file": "service-accounts.key",
        "kubelet-certificate-authority": "ca.crt",
        "kubelet-client-certificate": "kubelet-client.crt",
        "kubelet-client-key": "kubelet-client.key",
        "kubelet-preferred-address-types": "InternalIP",
        "proxy-client-cert-file": f"{FRONT_PROXY}.crt",
        "proxy-client-key-file": f"{FRONT_PROXY}.key",
        "requestheader-client-ca-file": f"{FRONT_PROXY}-ca.crt",
        "requestheader-allowed-names": FRONT_PROXY,
        "requestheader-username-headers": "X-Remote-User",
        "requestheader-group-headers": "X-Remote-Group",
        "requestheader-extra-headers-prefix": "X-Remote-Extra-",
        "default-not-ready-toleration-seconds": str(settings.DEFAULT_TOLERATION_S),
        "default-unreachable-toleration-seconds": str(settings.DEFAULT_TOLERATION_S),
    }


def _controller(program: str) -> dict[str, str]:
    return {
        "kubeconfig": f"{program}.conf",
        "secure-port": "0",  # no port at all
        "leader-elect": "false",
    }


def _controller_manager() -> dict[str, str]:
    return {
        "use-service-account-credentials": "true",
        "service-account-private-key-file": "service-accounts.key",
        "root-ca-file": "ca.crt",
        "cluster-signing-cert-file": "ca.crt",
        "cluster-signing-key-file": "ca.key",
        # At the default of 20 a second, creating the controllers' own service accounts takes seconds.
        "kube-api-qps": "200",
        "kube-api-burst": "300",
        "flex-volume-plugin-dir": "/tmp",  # noqa: S108 - the container's own; the default cannot be created
        "horizontal-pod-autoscaler-sync-period": f"{settings.AUTOSCALER_SYNC_S}s",
        "horizontal-pod-autoscaler-downscale-stabilization": f"{settings.AUTOSCALER_DOWNSCALE_WINDOW_S}s",
        "horizontal-pod-autoscaler-cpu-initialization-period": f"{settings.AUTOSCALER_CPU_INITIALIZATION_S}s",
        "horizontal-pod-autoscaler-initial-readiness-delay": f"{settings.AUTOSCALER_INITIAL_READINESS_S}s",
        "node-monitor-period": f"{settings.NODE_MONITOR_PERIOD_S}s",
        "node-monitor-grace-period": f"{settings.NODE_GRACE_S}s",
    }
