"""Generates a cluster's keys, certificates and kubeconfig files. They are valid for this cluster alone.

There are two authorities. ``ca`` is the cluster's. ``agent-ca`` has signed only the certificates with which the API
server calls the agent, so no user of the cluster can call the agent directly and bypass RBAC.
"""

from __future__ import annotations

import base64
import ipaddress
import os
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from sim.backends.kubernetes.cluster import Cluster
from sim.topology.plan.model import LOOPBACK

METRICS_SERVICE, METRICS_NAMESPACE = "sim-metrics", "kube-system"
"""The API server expects this Service's name in the certificate of the metrics API."""
FRONT_PROXY = "front-proxy"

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
    """Fill ``cluster.pki`` and write ``cluster.kubeconfig``; readable only by the owner."""
    authority, agent_authority = _authority(f"sim-{cluster.id}"), _authority(f"sim-{cluster.id}-agent")
    admin = _client(authority, "admin", group="system:masters")
    identities = {
        "ca": authority,
        "agent-ca": agent_authority,
        "admin": admin,
        "kube-apiserver": _server(authority, "kube-apiserver", "localhost"),
        "agent": _server(authority, "agent", f"{METRICS_SERVICE}.{METRICS_NAMESPACE}.svc"),
        "kubelet-client": _client(agent_authority, "kube-apiserver-kubelet-client"),
        FRONT_PROXY: _client(agent_authority, FRONT_PROXY),
    }
    cluster.pki.mkdir(mode=0o700)
    for name, identity in identities.items():
        _write(cluster.pki / f"{name}.crt", identity.certificate_pem)
        if identity is not agent_authority:
            _write(cluster.pki / f"{name}.key", _key_pem(identity.key))
    _write(cluster.pki / "service-accounts.key", _key_pem(_new_key()))
    for program in ("kube-controller-manager", "kube-scheduler"):
        user = _client(authority, f"system:{program}")
        _write(cluster.pki / f"{program}.conf", _kubeconfig(cluster, authority, user))
    _write(cluster.kubeconfig, _kubeconfig(cluster, authority, admin))


def _authority(name: str) -> _Identity:
    return _issue(None, _subject(name), [x509.BasicConstraints(ca=True, path_length=0), _AUTHORITY_USAGE])


def _client(authority: _Identity, user: str, group: str = "") -> _Identity:
    return _issue(authority, _subject(user, group), [x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])])


def _server(authority: _Identity, name: str, host: str) -> _Identity:
    names = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(LOOPBACK)), x509.DNSName(host)])
    return _issue(authority, _subject(name), [x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), names])


def _subject(name: str, group: str = "") -> x509.Name:
    groups = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group)] if group else []
    return x509.Name([*groups, x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _issue(authority: _Identity | None, subject: x509.Name, extensions: Sequence[x509.ExtensionType]) -> _Identity:
    """Self-signed without an authority."""
    key, now = _new_key(), datetime.now(UTC)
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


def _kubeconfig(cluster: Cluster, authority: _Identity, user: _Identity) -> bytes:
    name = f"sim-{cluster.id}"
    server = {"server": cluster.access.url, "certificate-authority-data": _encoded(authority.certificate_pem)}
    login = {"client-certificate-data": _encoded(user.certificate_pem), "client-key-data": _encoded(_key_pem(user.key))}
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": name, "cluster": server}],
        "users": [{"name": name, "user": login}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "current-context": name,
    }
    return yaml.safe_dump(config, sort_keys=False).encode()


def _encoded(content: bytes) -> str:
    return base64.b64encode(content).decode()


def _write(path: Path, content: bytes) -> None:
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        file.write(content)
