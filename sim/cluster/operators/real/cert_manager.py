"""cert-manager."""

from __future__ import annotations

from pathlib import Path

from sim.cluster.operators.real.operator import ClusterPurpose, RealOperator, read_objects
from sim.cluster.resources import Object
from sim.engine.images.lock import load_lock
from sim.engine.images.resolution import ImageUnavailableError
from sim.engine.images.toolchain.tools import run_tool
from sim.errors import RigError
from sim.support.programs import program_path

_NAME = "cert-manager"
_RENDERED_S = 120


def _objects(folder: Path) -> list[Object]:
    """Returns its makers' chart, which has no version until they release it."""
    version = str(load_lock().component(_NAME).build[0].go_source).partition("@")[2]
    values = [
        *(f"{part}image.tag={version}" for part in ("", "webhook.", "cainjector.", "acmesolver.")),
        "crds.enabled=true",
        "startupapicheck.enabled=false",  # the canary does that
        f"global.leaderElection.namespace={_NAME}",  # a Lease that is left would hold up the next installation
        # On a busy machine a late answer to a probe would make every write of a Certificate fail.
        *(f"webhook.{probe}Probe.timeoutSeconds=10" for probe in ("readiness", "liveness")),
    ]
    command = [str(program_path("helm")), "template", _NAME, str(folder / _NAME), "--namespace", _NAME]
    try:
        text = run_tool([*command, "--set", ",".join(values)], _RENDERED_S, "helm did not render cert-manager's chart")
    except ImageUnavailableError as error:
        raise RigError(f"{error.reason}.", evidence=error.evidence, next_step="helm version") from error
    rendered = folder / "rendered.yaml"
    rendered.write_text(text, encoding="utf-8")
    return [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": _NAME}}, *read_objects(rendered)]


def local_issuer(name: str, namespace: str = "") -> list[Object]:
    """An issuer that contacts nobody, with its self-signed root. Without a namespace it is a ClusterIssuer."""
    root, home = f"sim-root-{name}", namespace or _NAME
    certificate = {"isCA": True, "commonName": "sim", "secretName": root, "issuerRef": {"name": root}}
    return [
        _resource("Issuer", root, home, {"selfSigned": {}}),
        _resource("Certificate", root, home, certificate | {"duration": "87600h"}),
        _resource("Issuer" if namespace else "ClusterIssuer", name, namespace, {"ca": {"secretName": root}}),
    ]


def _on_platform(objects: list[Object], platform: ClusterPurpose) -> list[Object]:
    """Returns the objects, with the ClusterIssuer that the rendered Certificate names."""
    ingress = platform.topology.ingress
    return [*objects, *local_issuer(ingress.certificate_issuer)] if ingress else objects


def _resource(kind: str, name: str, namespace: str, spec: Object) -> Object:
    metadata = {"name": name, "namespace": namespace} if namespace else {"name": name}
    return {"apiVersion": "cert-manager.io/v1", "kind": kind, "metadata": metadata, "spec": spec}


OPERATOR = RealOperator(
    name=_NAME,
    product="cert-manager",
    groups=("cert-manager.io", "acme.cert-manager.io"),
    components=(_NAME, f"{_NAME}-webhook", f"{_NAME}-cainjector", f"{_NAME}-acmesolver"),
    objects=_objects,
    on_platform=_on_platform,
    canary=_resource("Issuer", "sim-canary", _NAME, {"selfSigned": {}}),
)
