"""Generates a cluster's keys, certificates and kubeconfig files. They are valid for this cluster alone."""

from __future__ import annotations

import base64
import ipaddress
import os
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import cast

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from sim.cluster.cluster import API_HOST, CLUSTER_DOMAIN, INNER_API_PORT, SERVICE_SUBNET, Cluster
from sim.topology.plan.model import LOOPBACK

METRICS_SERVER, METRICS_NAMESPACE = "metrics-server", "kube-system"
"""The API server expects this Service's name in the certificate of the metrics API."""
POLICIES_USER, DNS_USER = "sim:network-policies", "sim:coredns"
FRONT_PROXY = "front-proxy"

_ADMINISTRATORS = "system:masters"
_API_SERVICE = "kubernetes.default.svc"
_VALID = timedelta(days=3650)
_CLOCK_ERROR = timedelta(days=1)
_AUTHORITY_USAGE = x509.KeyUsage(
    digital_signature=True,
    key_cert_sign=True,
    crl_sign=True,
    content_commitment=False,
    key_encipherment=False,
    data_encipherment=False,
    key_agreement=False,
    encipher_only=False,
    decipher_only=False,
)


@dataclass(frozen=True, slots=True)
class _Identity:
    key: ec.EllipticCurvePrivateKey
    certificate: x509.Certificate

    @property
    def certificate_pem(self) -> bytes:
        return self.certificate.public_bytes(serialization.Encoding.PEM)


def write_credentials(cluster: Cluster) -> None:
    """Fill ``cluster.pki``, readable only by the owner. An authority and a kubeconfig that are there stay."""
    cluster.pki.mkdir(mode=0o700, exist_ok=True)
    authority = _saved_authority(cluster) or _authority(f"sim-{cluster.id}")
    # No user of the cluster can have this authority sign anything, and then claim to be somebody else.
    front_authority = _authority(f"sim-{cluster.id}-{FRONT_PROXY}")
    inside = (cluster.address(API_HOST), str(ipaddress.ip_network(SERVICE_SUBNET)[1])) if cluster.subnet else ()
    api_names = ("localhost", "kubernetes", "kubernetes.default", _API_SERVICE, f"{_API_SERVICE}.{CLUSTER_DOMAIN}")
    identities = {
        "ca": authority,
        "kube-apiserver": _server(authority, (LOOPBACK, *inside), api_names),
        METRICS_SERVER: _server(authority, (), (f"{METRICS_SERVER}.{METRICS_NAMESPACE}.svc",)),
        "kubelet-client": _client(authority, "kube-apiserver-kubelet-client", _ADMINISTRATORS),
        FRONT_PROXY: _client(front_authority, FRONT_PROXY),
    }
    for name, identity in identities.items():
        write_private(cluster.pki / f"{name}.crt", identity.certificate_pem)
        write_private(cluster.pki / f"{name}.key", _key_pem(identity.key))
    write_private(cluster.pki / f"{FRONT_PROXY}-ca.crt", front_authority.certificate_pem)
    if not (cluster.pki / "service-accounts.key").exists():
        write_private(cluster.pki / "service-accounts.key", _key_pem(_new_key()))
    users = {
        program: _client(authority, f"system:{program}") for program in ("kube-controller-manager", "kube-scheduler")
    }
    users[METRICS_SERVER] = _client(authority, METRICS_SERVER, _ADMINISTRATORS)
    for program, user in users.items():
        write_private(cluster.pki / f"{program}.conf", _kubeconfig(cluster, authority, user, _inner_server(cluster)))
    admin = _kubeconfig(cluster, authority, _client(authority, "admin", _ADMINISTRATORS), cluster.server)
    write_private(cluster.pki / "admin.conf", admin)
    if not cluster.kubeconfig.exists():
        write_private(cluster.kubeconfig, admin)


def node_credentials(cluster: Cluster, node: str) -> dict[str, bytes]:
    """File → content: the kubelet's certificate, and a kubeconfig for each of the node's programs."""
    authority = _saved_authority(cluster)
    assert authority is not None  # noqa: S101 - written with the cluster
    served = _server(authority, (cluster.node_address(node),), (node,))
    users = {
        "kubelet": _client(authority, f"system:node:{node}", "system:nodes"),
        "kube-proxy": _client(authority, "system:kube-proxy"),
        "policies": _client(authority, POLICIES_USER),
        "coredns": _client(authority, DNS_USER),
    }
    return {
        "ca.crt": authority.certificate_pem,
        "kubelet.crt": served.certificate_pem,
        "kubelet.key": _key_pem(served.key),
        **{
            f"{name}.conf": _kubeconfig(cluster, authority, identity, _inner_server(cluster))
            for name, identity in users.items()
        },
    }


def _inner_server(cluster: Cluster) -> str:
    return f"https://{cluster.address(API_HOST) if cluster.subnet else LOOPBACK}:{INNER_API_PORT}"


def _saved_authority(cluster: Cluster) -> _Identity | None:
    if not (cluster.pki / "ca.key").exists():
        return None
    key = serialization.load_pem_private_key((cluster.pki / "ca.key").read_bytes(), None)
    certificate = x509.load_pem_x509_certificate((cluster.pki / "ca.crt").read_bytes())
    return _Identity(cast("ec.EllipticCurvePrivateKey", key), certificate)


def _authority(name: str) -> _Identity:
    return _issue(None, _subject(name), [x509.BasicConstraints(ca=True, path_length=0), _AUTHORITY_USAGE])


def _client(authority: _Identity, user: str, group: str = "") -> _Identity:
    return _issue(authority, _subject(user, group), [x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])])


def _server(authority: _Identity, addresses: Sequence[str], hosts: Sequence[str]) -> _Identity:
    names = [*(x509.IPAddress(ipaddress.ip_address(address)) for address in addresses), *map(x509.DNSName, hosts)]
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
    return _issue(authority, _subject(hosts[0]), [usage, x509.SubjectAlternativeName(names)])


def _subject(name: str, group: str = "") -> x509.Name:
    groups = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group)] if group else []
    return x509.Name([*groups, x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _issue(authority: _Identity | None, subject: x509.Name, extensions: Sequence[x509.ExtensionType]) -> _Identity:
    """Self-signed without an authority."""
    key = _new_key()
    now = datetime.now(UTC)
    signer = authority.key if authority else key
    builder = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(authority.certificate.subject if authority else subject)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - _CLOCK_ERROR)
        .not_valid_after(now + _VALID)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), critical=False)
    )
    for extension in extensions:
        builder = builder.add_extension(extension, critical=authority is None)
    return _Identity(key, builder.sign(signer, hashes.SHA256()))


def _new_key() -> ec.EllipticCurvePrivateKey:
    return ec.generate_private_key(ec.SECP256R1())


def _key_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    # The API server finds the public key of a service account key only in this format.
    traditional = serialization.PrivateFormat.TraditionalOpenSSL
    return key.private_bytes(serialization.Encoding.PEM, traditional, serialization.NoEncryption())


def _kubeconfig(cluster: Cluster, authority: _Identity, user: _Identity, url: str) -> bytes:
    name = f"sim-{cluster.id}"
    server = {"server": url, "certificate-authority-data": _encode_base64(authority.certificate_pem)}
    login = {
        "client-certificate-data": _encode_base64(user.certificate_pem),
        "client-key-data": _encode_base64(_key_pem(user.key)),
    }
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": server}],
        "users": [{"name": name, "user": login}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "current-context": name,
    }
    return yaml.safe_dump(config, sort_keys=False).encode()


def _encode_base64(content: bytes) -> str:
    return base64.b64encode(content).decode()


def write_private(path: Path, content: bytes) -> None:
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
        file.write(content)
