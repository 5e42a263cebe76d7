"""Reads the file in which Traefik stores its ACME account and certificates."""

from __future__ import annotations

import json
from base64 import b64decode

from sim.servers.protocols.ingress_protocol import StoredCertificate
from sim.servers.traefik.acme import RESOLVER


def stored_certificate(text: str, host: str) -> StoredCertificate:
    """Empty if the file has none for ``host``, or is being written."""
    from cryptography import x509  # noqa: PLC0415 - slow to load, rarely needed

    try:
        entries = json.loads(text)[RESOLVER]["Certificates"] or ()
    except (ValueError, KeyError):
        return StoredCertificate()
    for entry in entries:
        if entry["domain"]["main"] == host:
            chain = b64decode(entry["certificate"])
            number = x509.load_pem_x509_certificate(chain).serial_number
            serial = number.to_bytes((number.bit_length() + 7) // 8).hex().upper()  # as the ssl module writes it
            return StoredCertificate(serial, chain.decode(), b64decode(entry["key"]).decode())
    return StoredCertificate()
