"""Tells what sim creates in the user's servers from what the user has there."""

from __future__ import annotations

import hashlib

from sim.cluster.shared.consent import Consent
from sim.support.wording import as_letters


def own_suffix(consent: Consent | None, namespace: str) -> str:
    """Letters that no name of the user's ends with. The next run has the same, and removes what a killed one left."""
    if consent is None:
        return ""
    return as_letters(hashlib.sha256(consent.namespaces[namespace].encode()).digest())
