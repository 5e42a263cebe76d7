"""A finding without an aspect is known by its message, so rewording that must not make it another finding."""

from __future__ import annotations

_EARLIER_WORDING = {
    "the API server could not validate": "the API server could not judge",
    "is not a quantity such as": "is no quantity, such as",
    "is not a Kubernetes kind": "is no kind that Kubernetes has",
    "is not a file of this repository": "is no file of this repository",
    "is not a folder of this repository": "is no folder of this repository",
    "is rendered by a plugin": "is rendered by a plug-in",
    "is a plugin:": "is a plug-in:",
    "expected lower-case letters, digits": "expected small letters, digits",
    "a CIDR": "an address and a mask's length",
    "the workload selects its pods": "the workload knows its pods",
    "remove the lines that begin with": "leave out the lines that begin with",
    "): retype it": "): type it anew",
    "its first document only": "its first document alone",
    "helm did not finish within": "helm was not done after",
    "overriding its HPA": "whatever its autoscaler has decided",
    "no pod of the PDB": "no pod of the budget",
    "are also under PDB": "are also under budget",
    "a pod under two PDBs": "a pod under two budgets",
    "so the PDB is not rendered": "so the budget is not rendered",
    "has a port of that name": "names a port so",
    "are ignored because policyTypes": "are ignored, for policyTypes",
    "does not get its value because a probe": "does not get its value, for a probe",
    "is not expanded because": "stays as it is, for",
    ": rejects the pods of": ": refuses",
    " sets none": " states none",
    "survive the loss of the primary's pod": "outlast the primary's pod",
    "OOMKilled once": "OOM-killed once",
}
"""Today's words → those in stored reports, and in the fingerprints that code hosts keep. Applied in this order."""


def identifying(message: str) -> str:
    for today, earlier in _EARLIER_WORDING.items():
        message = message.replace(today, earlier)
    return message
