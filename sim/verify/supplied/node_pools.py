"""Makes sim's nodes count as members of every node pool that a required node affinity asks for."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sim.manifests.discover.containers import at
from sim.manifests.discover.model import Workload
from sim.manifests.read.values import entries, mapping, texts
from sim.manifests.workloads import WORKLOADS
from sim.support.marked_yaml import Plain
from sim.verify.supplied.editing import Edits

_REQUIRED = ("affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
_OF_SIMS_NODES = {"os": "linux", "arch": "amd64", "hostname": "", "zone": ""}
"""By the last part of a well-known label. Empty for one whose values differ between the nodes."""


def supply_node_pools(workload: Workload, edits: Edits) -> Iterator[str]:
    """Drops the expressions that name a pool, unless a term needs none. Yields the pools.

    Labels on the nodes would do the same for one pool. For several, each would have too few nodes to drain one.
    """
    terms = [mapping(term) for term in entries(at(workload.spec, *_REQUIRED, "nodeSelectorTerms"))]
    pools = [[each for each in entries(term.get("matchExpressions")) if _names_a_pool(mapping(each))] for term in terms]
    if not terms or not all(pools) or workload.id.kind not in WORKLOADS:
        return
    term = edits.at(workload.id, *workload.path, *_REQUIRED, "nodeSelectorTerms", 0)
    kept = [expression for expression in term["matchExpressions"] if expression not in pools[0]]
    # A term without any expression would match no node.
    term["matchExpressions"] = kept or [{"key": "kubernetes.io/os", "operator": "Exists"}]
    for expression in map(mapping, pools[0]):
        values = ",".join(texts(expression.get("values")))
        yield f"{expression.get('key')}={values}" if values else str(expression.get("key"))


def _names_a_pool(expression: Mapping[str, Plain]) -> bool:
    """Another operating system is none: the pod's image would not run."""
    key, operator = str(expression.get("key")), expression.get("operator")
    domain, _, label = key.rpartition("/")
    if operator not in ("In", "Exists", "Gt", "Lt"):
        return False
    if domain not in {"kubernetes.io", "topology.kubernetes.io"} or label not in _OF_SIMS_NODES:
        return label != "os"
    return operator != "Exists" and label != "os" and _OF_SIMS_NODES[label] not in texts(expression.get("values"))
