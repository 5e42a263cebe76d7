"""The ingress' certificate, issued by a local authority that is generated per stack and whose key is discarded."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

_DAY = timedelta(days=1)
_VALID_DAYS = 365
_BEGIN = "-----BEGIN CERTIFICATE-----"


def issued(*names: str) -> tuple[str, str]:
    """Two texts in PEM: the private key with the certificate for ``names``, and the certificate of their authority."""
    import trustme  # noqa: PLC0415 - slow to load, and only a new stack needs it

    authority = trustme.CA(organization_name="sim", organization_unit_name="authority of one stack")
    now = datetime.now(UTC)
    found = authority.issue_cert(*names, not_before=now - _DAY, not_after=now + _VALID_DAYS * _DAY)
    return found.private_key_and_cert_chain_pem.bytes().decode(), authority.cert_pem.bytes().decode()


def issue(host: str) -> str:
    r"""The private key, the certificate for ``host`` and its authority's, as PEM in one line: ``\n`` for each break."""
    return "".join(issued(host)).replace("\n", "\\n")


def authority_of(pem: str) -> str:
    """The authority's certificate as PEM, which is all that a client has to trust."""
    return _BEGIN + pem.replace("\\n", "\n").rpartition(_BEGIN)[2]
