"""A stand-in for cert-manager. Whichever issuer is named, the cluster's own authority signs; no solver runs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta

from sim.cluster.agent_context import AgentContext
from sim.cluster.api import KubernetesApi
from sim.cluster.controller import Controller
from sim.cluster.operators import secret_store
from sim.cluster.operators.kinds import CERTIFICATES
from sim.cluster.operators.objects import secret, secret_values
from sim.cluster.operators.reconciling import Reconciled, Reconciler
from sim.cluster.resources import SECRETS, Object, namespace_of
from sim.errors import BadInput
from sim.support.quantities import parse_duration_s

CERTIFICATE, KEY, AUTHORITY = "tls.crt", "tls.key", "ca.crt"
"""The keys of a certificate's Secret."""
HONOURED_FIELDS = frozenset({"secretName", "dnsNames", "duration", "renewBefore", "issuerRef"})
"""Of a Certificate's spec."""
_TYPE = "kubernetes.io/tls"
_NAMES = "cert-manager.io/alt-names"
_AUTHORITY_SECRET = "certificate-authority"  # noqa: S105 - its name
_VALID, _SHORTEST, _LATEST_RENEWAL = timedelta(days=90), timedelta(hours=1), timedelta(minutes=5)
"""cert-manager's default ``duration``, and its minimums for ``duration`` and ``renewBefore``."""


def certificates_controller(context: AgentContext) -> Controller:
    reconciler = Reconciler(context.api, context.cache)
    secrets = context.cache.store(SECRETS)

    def outcome_of(certificate: Object) -> Reconciled:
        key = namespace_of(certificate), certificate["spec"]["secretName"]
        # The cache may not have the Secret yet that was written a moment ago.
        present = secrets.get(*key) or context.api.get(SECRETS, *key)
        names = certificate["spec"].get("dnsNames", [])
        values, (valid, renew_before) = secret_values(present), lifetime(certificate["spec"])
        if not is_issued_for(present, names) or is_due(values, renew_before, datetime.now(UTC)):
            values = issue(names, _authority(context.api), valid)
        wanted = secret(key[1], values, kind=_TYPE)
        wanted["metadata"]["annotations"] = {_NAMES: ",".join(names)}
        return Reconciled([wanted], ready=True, message=f"Signed by the cluster's own CA, {AUTHORITY} in the Secret")

    stores = [context.cache.store(CERTIFICATES), secrets]
    return Controller(
        "certificates", lambda: reconciler.reconcile(CERTIFICATES, outcome_of), stores, gather_s=0.2, resync_s=60.0
    )


def lifetime(spec: Object) -> tuple[timedelta, timedelta]:
    """Returns ``duration`` and ``renewBefore``. Raises BadInput for values that cert-manager's webhook rejects."""
    try:
        given = {
            key: timedelta(seconds=parse_duration_s(spec[key], any_order=True))
            for key in spec.keys() & {"duration", "renewBefore"}
        }
    except (ValueError, OverflowError) as error:
        raise BadInput(f"duration or renewBefore is invalid: {error}.") from error
    valid = given.get("duration", _VALID)
    renew_before = given.get("renewBefore", valid / 3)
    if valid < _SHORTEST or not _LATEST_RENEWAL <= renew_before < valid:
        raise BadInput("duration must be at least 1h, and renewBefore at least 5m and less than duration.")
    return valid, renew_before


def is_due(values: Mapping[str, str], renew_before: timedelta, now: datetime) -> bool:
    """Whether it must be renewed, also if the Secret has no certificate that can be read."""
    from cryptography import x509  # noqa: PLC0415 - slow to load

    try:
        return now >= x509.load_pem_x509_certificate(values[CERTIFICATE].encode()).not_valid_after_utc - renew_before
    except (KeyError, ValueError):
        return True


def is_issued_for(present: Object | None, names: Sequence[str]) -> bool:
    return present is not None and present["metadata"].get("annotations", {}).get(_NAMES) == ",".join(names)


def new_authority() -> dict[str, str]:
    import trustme  # noqa: PLC0415 - slow to load, and many clusters have no Certificate

    authority = trustme.CA(organization_name="sim", organization_unit_name="authority of one cluster")
    return {CERTIFICATE: authority.cert_pem.bytes().decode(), KEY: authority.private_key_pem.bytes().decode()}


def issue(names: Sequence[str], authority: Mapping[str, str], valid: timedelta = _VALID) -> dict[str, str]:
    """The values of a certificate's Secret. Raises BadInput for names that no certificate can have."""
    import trustme  # noqa: PLC0415

    signer = trustme.CA.from_pem(authority[CERTIFICATE].encode(), authority[KEY].encode())
    now = datetime.now(UTC)
    try:
        found = signer.issue_cert(*names, not_before=now - timedelta(days=1), not_after=now + valid)
    except (ValueError, OverflowError) as error:
        raise BadInput(f"No certificate can be issued for the dnsNames {list(names)}: {error}.") from error
    return {
        CERTIFICATE: found.cert_chain_pems[0].bytes().decode(),
        KEY: found.private_key_pem.bytes().decode(),
        AUTHORITY: authority[CERTIFICATE],
    }


def _authority(api: KubernetesApi) -> Mapping[str, str]:
    values = secret_values(api.get(SECRETS, secret_store.NAMESPACE, _AUTHORITY_SECRET))
    if not values:
        values = new_authority()
        secret_store.create_entry(api, secret(_AUTHORITY_SECRET, values, kind=_TYPE))
    return values
