"""Builds an ACME revocation request that is signed with the certificate's own key (RFC 8555, section 7.6)."""

from __future__ import annotations

import json

import jwt
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ec import EllipticCurvePrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from jwt.algorithms import ECAlgorithm
from jwt.utils import base64url_encode

from sim.errors import RigError

_KEY_COMPROMISE = 1


def signed_request(certificate: str, key: str, url: str, nonce: str) -> str:
    """The request body, a flattened JWS. Raises RigError for another key type than Traefik is configured with."""
    private = load_pem_private_key(key.encode(), None)
    if not isinstance(private, EllipticCurvePrivateKey):
        raise RigError("The certificate to revoke has no elliptic-curve key.", next_step="sim logs traefik")
    der = x509.load_pem_x509_certificate(certificate.encode()).public_bytes(Encoding.DER)
    payload = {"certificate": base64url_encode(der).decode(), "reason": _KEY_COMPROMISE}
    header = {"jwk": ECAlgorithm.to_jwk(private.public_key(), as_dict=True), "nonce": nonce, "url": url}
    parts = jwt.encode(payload, private, "ES256", header).split(".")
    return json.dumps(dict(zip(("protected", "payload", "signature"), parts, strict=True)))
