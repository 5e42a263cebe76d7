"""The certificate authority of one run, or of a stack that stays. No pod gets its key."""

from __future__ import annotations

import base64
from typing import NamedTuple

import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import NoEncryption, pkcs12

from sim.support.generated import GENERATED_VALUES, generated


class KeyPair(NamedTuple):
    """Both in PEM."""

    certificate: str
    key: str


def authority_certificate() -> str:
    return _authority().certificate


def java_trust_store() -> str:
    """Returns a PKCS #12 file without a password, in base64."""
    certificate = x509.load_pem_x509_certificate(authority_certificate().encode())
    store = pkcs12.serialize_java_truststore([pkcs12.PKCS12Certificate(certificate, b"sim")], NoEncryption())
    return generated("trust store", base64.b64encode(store).decode)


def issue(*hosts: str) -> KeyPair:
    """Returns a certificate for those names or addresses, with an RSA key as every library takes."""

    def make() -> str:
        # IDNA reserves labels such as db--eu, which DNS allows.
        names = [host for host in hosts if not any(label[2:4] == "--" for label in host.split("."))]
        authority = trustme.CA.from_pem(*map(str.encode, _authority()))
        issued = authority.issue_cert(*names, common_name="sim", key_type=trustme.KeyType.RSA)
        return issued.private_key_and_cert_chain_pem.bytes().decode()

    return _split(generated(f"certificate for {' '.join(hosts)}", make))


def _authority() -> KeyPair:
    def make() -> str:
        authority = trustme.CA(organization_name="sim", organization_unit_name="authority of one run")
        return (authority.private_key_pem.bytes() + authority.cert_pem.bytes()).decode()

    return _split(generated("authority", make))


def generated_texts() -> list[str]:
    """Lists all that sim has made up. Each run has others, and no result depends on which."""
    return [part for text in list(GENERATED_VALUES.values()) for part in _split(text) if part]


def _split(pem: str) -> KeyPair:
    key, begin, rest = pem.partition("-----BEGIN CERTIFICATE-----")
    return KeyPair(begin + rest, key)
