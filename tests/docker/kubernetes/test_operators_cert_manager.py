"""The real cert-manager on a real cluster. The first run compiles it."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest
from cryptography import x509
from sim.scenarios.kubernetes.certificates import SCENARIO

from sim.clock import SystemClock
from sim.cluster.applying import Applier
from sim.cluster.inspection.parts import stand_ins
from sim.cluster.operators.objects import secret_values
from sim.cluster.operators.real.cert_manager import OPERATOR, local_issuer
from sim.cluster.resources import SECRETS, Object, name_of
from sim.cluster.running import RunningCluster
from sim.documented.kubernetes.under_test import BareCluster, ClusterAccess
from sim.documented.render.kustomize.entry import SOLVER
from sim.engine.images.ensure import ensure_images
from sim.errors import Refused
from sim.history import History
from sim.scenario import Evidence, ScenarioContext
from sim.support.waiting import poll
from sim.topology.load import read_topology_file
from sim.verdict import Status, Verdict

_ENVIRONMENT = "production"


class _WithoutSolverPolicy(ClusterAccess):
    def objects(self, environment: str) -> list[Object]:
        return [found for found in super().objects(environment) if name_of(found) != f"allow-{SOLVER}-ingress"]


@pytest.fixture
def access(shared_cluster: RunningCluster) -> ClusterAccess:
    ensure_images([*OPERATOR.components, "traefik", "acme-server"], say=print)
    return ClusterAccess(shared_cluster, read_topology_file(None))


def _verdict(access: ClusterAccess, *, is_built: bool = True) -> Verdict:
    bare, clock, topology = BareCluster(access, _ENVIRONMENT), SystemClock(), access.document.topology
    plan = bare.plan if is_built else replace(bare.plan, cluster_parts=stand_ins())
    rig = bare.servers, bare.control, clock, random.Random(1), History(), clock.now_s()  # noqa: S311 - not secret
    context = ScenarioContext(SCENARIO.name, topology, plan, *rig, given_cluster=access)
    SCENARIO.run(context)
    return SCENARIO.judge(Evidence(tuple(context.history), topology, _ENVIRONMENT, {}))


def test_rendered_certificate_is_issued_and_renewed(access: ClusterAccess) -> None:
    verdict = _verdict(access)
    assert verdict.status is Status.PASS, verdict.evidence


def test_scenario_fails_without_the_solvers_policy(access: ClusterAccess) -> None:
    verdict = _verdict(_WithoutSolverPolicy(access.running, access.document))
    assert (verdict.status, "Traefik did not reach it" in verdict.reason) == (Status.FAIL, True), verdict.evidence


def test_scenario_tries_nothing_on_the_stand_ins(access: ClusterAccess) -> None:
    verdict = _verdict(access, is_built=False)
    assert (verdict.status, verdict.evidence[0]) == (Status.UNKNOWN, "no Certificate was requested")


def test_local_issuer_signs_the_rendered_certificate_and_the_webhook_rejects_a_bad_one(access: ClusterAccess) -> None:
    certificate = next(found for found in access.objects(_ENVIRONMENT) if found["kind"] == "Certificate")
    certificate["metadata"]["namespace"], spec = OPERATOR.name, certificate["spec"]
    with access.real_controller(OPERATOR.name):
        applier = Applier(access.api, "test")
        with pytest.raises(Refused) as refusal:
            applier.apply(certificate | {"spec": spec | {"duration": "59m"}})
        assert "webhook.cert-manager.io" in refusal.value.evidence
        for found in (*local_issuer(spec["issuerRef"]["name"]), certificate):
            applier.apply(found)
        made = poll(lambda: access.api.get(SECRETS, OPERATOR.name, spec["secretName"]), SystemClock(), deadline_s=120)
    leaf, root = (x509.load_pem_x509_certificate(secret_values(made)[key].encode()) for key in ("tls.crt", "ca.crt"))
    leaf.verify_directly_issued_by(root)
