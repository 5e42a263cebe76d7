"""Argo CD's Application: its definition, and the part of its settings that the stand-in honours."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Self
from urllib.parse import unquote, urlsplit

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from sim.cluster.operators import kinds
from sim.cluster.resources import Object, Resource
from sim.errors import BadInput

APPLICATIONS = Resource("argoproj.io/v1alpha1", "applications", "Application")
NAMESPACE = "argocd"
STAND_IN = "stand-in for Argo CD"
REFRESH = "argocd.argoproj.io/refresh"
"""An annotation that is removed once the Application has been compared with Git anew."""
TRACKING = "argocd.argoproj.io/tracking-id"
FINALIZER = "resources-finalizer.argocd.argoproj.io"
SUCCEEDED, FAILED = "Succeeded", "Failed"
"""The phases in which a sync ends."""
CREATE_NAMESPACE = "CreateNamespace=true"
RESPECT_IGNORED = "RespectIgnoreDifferences=true"

_OWN_CLUSTER = ("https://kubernetes.default.svc", "in-cluster")
_OPTIONS = (CREATE_NAMESPACE, RESPECT_IGNORED, "ServerSideApply=true")
_COLUMNS = {
    "Sync Status": ".status.sync.status",
    "Health Status": ".status.health.status",
    "Revision": ".status.sync.revision",
    "Controller": ".status.controller",
    "Message": ".status.conditions[0].message",
}
DEFINITION: Object = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "applications.argoproj.io", "annotations": {kinds.STAND_IN: "Argo CD"}},
    "spec": {
        "group": "argoproj.io",
        "scope": "Namespaced",
        "names": {"kind": "Application", "plural": "applications", "shortNames": ["app", "apps"]},
        "versions": [
            {
                "name": "v1alpha1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {
                        "description": f"Served by sim's {STAND_IN}, from Git repositories on this machine.",
                        "type": "object",
                        "required": ["spec"],
                        "properties": {
                            part: {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
                            for part in ("spec", "operation", "status")
                        },
                    }
                },
                "additionalPrinterColumns": [
                    {"name": name, "type": "string", "jsonPath": path} for name, path in _COLUMNS.items()
                ],
            }
        ],
    },
}


class _Part(BaseModel):
    """A setting that the stand-in does not know is refused: ignoring it would deploy something else than Argo CD."""

    model_config = ConfigDict(alias_generator=to_camel, extra="forbid", frozen=True)


class ApplicationSource(_Part):
    repo_url: str = Field(alias="repoURL")
    target_revision: str = "HEAD"
    path: str = "."

    @property
    def repository(self) -> Path:
        """The repository's folder. Raises BadInput for anything but an absolute path or a file URL of this machine."""
        local = self.repo_url.startswith("file:///")
        path = unquote(urlsplit(self.repo_url).path) if local else self.repo_url
        if not path.startswith("/") or path.startswith("//"):
            raise BadInput(
                f"{self.repo_url} is not a repository on this machine, and the {STAND_IN} fetches nothing.",
                next_step="an absolute path or a file:/// URL as repoURL (sim render kustomize --repository)",
            )
        return Path(path)


class ApplicationDestination(_Part):
    server: str = ""
    name: str = ""
    namespace: str = "default"


class Automated(_Part):
    enabled: bool = True
    prune: bool = False
    self_heal: bool = False
    allow_empty: bool = False


class SyncPolicy(_Part):
    automated: Automated | None = None
    sync_options: Sequence[str] = ()


class Ignored(_Part):
    kind: str
    group: str = ""
    name: str = ""
    namespace: str = ""
    json_pointers: Sequence[str] = ()


class Settings(_Part):
    source: ApplicationSource
    destination: ApplicationDestination
    project: str = "default"
    sync_policy: SyncPolicy = SyncPolicy()
    ignore_differences: Sequence[Ignored] = ()

    @classmethod
    def of(cls, application: Object) -> Self:
        """Reads an Application's settings. Raises BadInput with the first setting that is wrong or not honoured."""
        try:
            found = cls.model_validate(application["spec"])
        except ValidationError as error:
            first = error.errors()[0]
            why = f"the {STAND_IN} does not know it" if first["type"] == "extra_forbidden" else first["msg"]
            raise BadInput(f"spec.{'.'.join(map(str, first['loc']))}: {why}.") from error
        if (found.destination.server or found.destination.name) not in _OWN_CLUSTER:
            raise BadInput(f"spec.destination: the {STAND_IN} deploys only to {_OWN_CLUSTER[0]}.")
        for option in found.sync_policy.sync_options:
            if option not in _OPTIONS:
                raise BadInput(f"spec.syncPolicy.syncOptions: the {STAND_IN} does not know {option}.")
        return found
