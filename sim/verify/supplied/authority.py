"""The certificate authority of one run. Its key never leaves this process."""

from __future__ import annotations

import base64
from collections.abc import Sequence
from functools import cache
from typing import NamedTuple

import trustme
from cryptography import x509
from cryptography.hazmat.primitives.serialization import NoEncryption, pkcs12

_generated: list[str] = []


class KeyPair(NamedTuple):
    """Both in PEM."""

    certificate: str
    key: str


def generated_texts() -> Sequence[str]:
    """Lists all that this module has handed out. Each run has others, and no result depends on which."""
    return tuple(_generated)


@cache
def authority_certificate() -> str:
    return _noted(_authority().cert_pem.bytes())


@cache
def java_trust_store() -> str:
    """Returns a PKCS #12 file without a password, in base64."""
    certificate = x509.load_pem_x509_certificate(authority_certificate().encode())
    store = pkcs12.serialize_java_truststore([pkcs12.PKCS12Certificate(certificate, b"sim")], NoEncryption())
    return _noted(base64.b64encode(store))


@cache
def issue(*hosts: str) -> KeyPair:
    """Returns a certificate for those names or addresses, with an RSA key as every library takes."""
    # IDNA reserves labels such as db--eu, which DNS allows.
    names = [host for host in hosts if not any(label[2:4] == "--" for label in host.split("."))]
    issued = _authority().issue_cert(*names, common_name="sim", key_type=trustme.KeyType.RSA)
    return KeyPair(_noted(issued.cert_chain_pems[0].bytes()), _noted(issued.private_key_pem.bytes()))


@cache
def _authority() -> trustme.CA:
    return trustme.CA(organization_name="sim", organization_unit_name="authority of one run")


def _noted(content: bytes) -> str:
    _generated.append(content.decode())
    return content.decode()
