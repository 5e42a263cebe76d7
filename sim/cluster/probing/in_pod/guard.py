"""Undoes sim's faults once sim no longer renews its Lease, and then deletes everything that sim has made.

Arguments: the Lease's path, and the names of its two annotations: one says that this program watches, the other has
what is to be undone and deleted. While anything is not undone the Lease stays, and with it this pod and its log.
Further arguments are namespaces that sim has created: this pod's own, and those that it owns.
"""

from __future__ import annotations

import json
import os
import ssl
import sys
import time
from http import HTTPStatus
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
_POLL_S = 2.0
_MERGE, _JSON_PATCH = "application/merge-patch+json", "application/json-patch+json"


def _ask(method: str, path: str, body: object = None, kind: str = "application/json") -> tuple[int, Any]:
    """The status, and the object if there is one. Raises OSError for what may pass."""
    tls = ssl.create_default_context(cafile=_ACCOUNT / "ca.crt")
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT  # the CAs of older clusters have no key identifiers
    server = os.environ["KUBERNETES_SERVICE_HOST"], int(os.environ["KUBERNETES_SERVICE_PORT"])
    connection = HTTPSConnection(*server, timeout=10, context=tls)
    try:
        headers = {"Authorization": f"Bearer {(_ACCOUNT / 'token').read_text()}", "Content-Type": kind}
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        answer = connection.getresponse()
        content = answer.read()
    finally:
        connection.close()
    if answer.status == HTTPStatus.TOO_MANY_REQUESTS or answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        raise OSError(f"status {answer.status}")
    if method != "GET" or answer.status != HTTPStatus.OK:
        print(method, path, answer.status, flush=True)  # noqa: T201 - the pod's log
    return answer.status, json.loads(content) if answer.status < HTTPStatus.MULTIPLE_CHOICES else None


def _heal(path: str, lease: Any, stored: str, *namespaces: str) -> None:
    """Taking the Lease first keeps a sim that was only slow from going on."""
    taking = {
        "metadata": {"resourceVersion": lease["metadata"]["resourceVersion"]},
        "spec": {"holderIdentity": "guard"},
    }
    if _ask("PATCH", path, taking, _MERGE)[1] is None:
        return
    if namespaces:
        _remove(*namespaces)
        return
    duties = json.loads(lease["metadata"]["annotations"][stored])
    left = [undo for undo in reversed(duties["undo"]) if not _is_undone(undo)][::-1]
    for duty in (*left, *duties["open"]):
        print("not undone: see that", duty["what"], flush=True)  # noqa: T201 - the pod's log
    if not left:
        for owner in duties["delete"]:
            _ask("DELETE", owner)
    if left or duties["open"]:
        rest = duties | {"undo": left, "delete": duties["delete"] if left else []}
        _ask("PATCH", path, {"metadata": {"annotations": {stored: json.dumps(rest)}}}, _MERGE)
    else:
        _ask("DELETE", path)


def _remove(home: str, *owned: str) -> None:
    """Pods end first: a namespace that is deleted may lose its NetworkPolicies before them."""
    while not all([_is_emptied(namespace) for namespace in owned]):  # noqa: C419 - all at once
        time.sleep(_POLL_S)
    _ask("DELETE", f"/api/v1/namespaces/{home}")


def _is_emptied(namespace: str) -> bool:
    """This pod has no permission in a namespace that sim has not created."""
    path = f"/api/v1/namespaces/{namespace}"
    _ask("POST", f"{path}/resourcequotas", {"metadata": {"name": "sim-no-pods"}, "spec": {"hard": {"pods": "0"}}})
    quota = _ask("GET", f"{path}/resourcequotas/sim-no-pods")[1]
    is_closed = quota is None or bool(quota.get("status", {}).get("hard"))
    if not (_ask("GET", f"{path}/pods")[1] or {}).get("items"):
        return is_closed
    _ask("DELETE", f"{path}/pods", {"gracePeriodSeconds": 1})
    return False


def _is_undone(undo: Any) -> bool:
    """Applies the undo. Returns true also if the object is gone, or somebody has changed the same field since."""
    status, patched = _ask("PATCH", undo["path"], undo["patch"], _JSON_PATCH)
    return patched is not None or status in {HTTPStatus.NOT_FOUND, HTTPStatus.UNPROCESSABLE_ENTITY}


def main(path: str, watching: str, stored: str, *namespaces: str) -> None:
    renewed, seen_s = None, time.monotonic()
    while True:
        try:
            lease = _ask("GET", path)[1]
            if lease is not None and watching not in lease["metadata"]["annotations"]:
                _ask("PATCH", path, {"metadata": {"annotations": {watching: "true"}}}, _MERGE)
            # By this pod's own clock: sim's may be wrong.
            if lease is None or lease["spec"]["renewTime"] != renewed:
                renewed, seen_s = lease and lease["spec"]["renewTime"], time.monotonic()
            elif time.monotonic() - seen_s > lease["spec"]["leaseDurationSeconds"]:
                _heal(path, lease, stored, *namespaces)
                seen_s = time.monotonic()
        except (OSError, HTTPException) as error:
            print(error, flush=True)  # noqa: T201 - as above
        time.sleep(_POLL_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
