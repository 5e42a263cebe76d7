"""Takes the private keys of certificates out of a snapshot, and gives a stack that is started from it new ones."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.asymmetric.types import PublicKeyTypes

_CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")
_PRIVATE_KEY = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(?:-----END [A-Z ]*PRIVATE KEY-----|\Z)", re.DOTALL)
_WITHHELD = re.compile(rb"<withheld key (\w+)>")
_UNKNOWN = "unknown"
_OF_THE_OLD_KEYS = (
    x509.SubjectKeyIdentifier,
    x509.AuthorityKeyIdentifier,
    x509.PrecertificateSignedCertificateTimestamps,
)


def has_certificate(value: bytes) -> bool:
    return b"-----BEGIN CERTIFICATE" in value


def certified_keys(values: Iterable[bytes]) -> set[str]:
    """Returns the fingerprints of the keys for which these values have a certificate."""
    return {_fingerprint(certificate.public_key()) for certificate in _certificates(values)}


def without_tls_keys(value: bytes, certified: set[str], *, is_beside_a_certificate: bool) -> bytes:
    """Puts a mark in the place of each. Any other private key stays: the data may be encrypted with it."""

    def withhold(block: re.Match[bytes]) -> bytes:
        fingerprint = _UNKNOWN
        with suppress(ValueError, TypeError, UnsupportedAlgorithm):  # it is encrypted, or no real key
            fingerprint = _fingerprint(serialization.load_pem_private_key(block[0], None).public_key())
        return (
            f"<withheld key {fingerprint}>".encode()
            if is_beside_a_certificate or fingerprint in certified
            else block[0]
        )

    return _PRIVATE_KEY.sub(withhold, value)


@dataclass(slots=True)
class NewKeys:
    """A key for each one that is withheld, and the same certificates for them, so that the pods trust each other."""

    _certificates: list[x509.Certificate]
    _keys: dict[str, rsa.RSAPrivateKey] = field(default_factory=dict)
    """By the fingerprint of the old one."""
    _reissued: dict[bytes, bytes] = field(default_factory=dict)

    @classmethod
    def for_values(cls, values: list[bytes]) -> NewKeys:
        new = cls(list(_certificates(values)))
        for value in values:
            for fingerprint in _WITHHELD.findall(value):
                new._replace_key(fingerprint.decode())
        return new

    def _replace_key(self, fingerprint: str) -> None:
        """Also that of its issuer, which has to sign again."""
        if fingerprint not in self._keys:
            self._keys[fingerprint] = rsa.generate_private_key(public_exponent=65537, key_size=2048)
            for certificate in self._certificates:
                if _fingerprint(certificate.public_key()) == fingerprint:
                    self._replace_key(self._issuer_of(certificate))

    def _issuer_of(self, certificate: x509.Certificate) -> str:
        for issuer in self._certificates:
            with suppress(Exception):  # whatever it raises means that this is not the issuer
                certificate.verify_directly_issued_by(issuer)
                return _fingerprint(issuer.public_key())
        return _UNKNOWN

    def put_into(self, value: bytes) -> bytes:
        if not self._keys:
            return value
        return _WITHHELD.sub(self._private_key, _CERTIFICATE.sub(self._certificate, value))

    def _private_key(self, mark: re.Match[bytes]) -> bytes:
        encode = partial(self._keys[mark[1].decode()].private_bytes, serialization.Encoding.PEM)
        return encode(serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).strip()

    def _certificate(self, block: re.Match[bytes]) -> bytes:
        old = next(_certificates([block[0]]), None)
        if old is None or (key := self._keys.get(_fingerprint(old.public_key()))) is None:
            return block[0]
        if old.signature not in self._reissued:
            self._reissued[old.signature] = _reissue(old, key, self._keys[self._issuer_of(old)])
        return self._reissued[old.signature]


def _reissue(old: x509.Certificate, key: rsa.RSAPrivateKey, issuer_key: rsa.RSAPrivateKey) -> bytes:
    new = x509.CertificateBuilder(
        old.issuer,
        old.subject,
        key.public_key(),
        x509.random_serial_number(),
        old.not_valid_before_utc,
        old.not_valid_after_utc,
    )
    for extension in old.extensions:
        if not isinstance(extension.value, _OF_THE_OLD_KEYS):
            new = new.add_extension(extension.value, extension.critical)
    new = new.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    new = new.add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer_key.public_key()), critical=False)
    return new.sign(issuer_key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).strip()


def _certificates(values: Iterable[bytes]) -> Iterator[x509.Certificate]:
    for value in values:
        for block in _CERTIFICATE.findall(value):
            try:
                certificate = x509.load_pem_x509_certificate(block)
                certificate.public_key()
            except (ValueError, UnsupportedAlgorithm):
                continue
            yield certificate


def _fingerprint(key: PublicKeyTypes) -> str:
    encoded = key.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(encoded).hexdigest()[:16]
