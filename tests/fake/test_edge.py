"""Every scenario of the ingress on the modelled platform."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace

import pytest
from sim.scenarios.edge.table import SCENARIOS

from sim.documented.servers.traefik.answers import NOBODY
from sim.history import Outcome
from sim.verdict import Status
from tests.fake.platform_rehearsal import FakePlatformRun, Sabotage
from tests.memory.platform import FakePlatform
from tests.memory.servers.fail2ban.fake import Fail2BanBugs
from tests.memory.servers.traefik.fake import IngressBugs
from tests.memory.servers.traefik.fake_acme import AcmeBugs

_BY_NAME = {scenario.name: scenario for scenario in SCENARIOS}
_every_scenario = pytest.mark.parametrize("name", tuple(_BY_NAME))


def _traefik_bugs(**values: object) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        platform.ingresses["traefik"].bugs = IngressBugs(**values)  # type: ignore[arg-type]

    return sabotage


def _acme_bugs(**values: object) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        for site in platform.ingresses["traefik"].sites.values():
            site.bugs = AcmeBugs(**values)  # type: ignore[arg-type]

    return sabotage


def _no_alerts(platform: FakePlatform) -> None:
    platform.rules.deaf = True


def _fail2ban_bugs(**values: object) -> Sabotage:
    def sabotage(platform: FakePlatform) -> None:
        platform.servers.client("fail2ban").bugs = Fail2BanBugs(**values)  # type: ignore[arg-type]

    return sabotage


def _gateway_without_policies(platform: FakePlatform) -> None:
    platform.control.flaws.unfiltered = (f"{platform.plan.namespace}/api-gateway",)


SABOTAGES: Mapping[str, Sabotage] = {
    "edge/certificate": _traefik_bugs(certificate_names=("shop.example.com",)),
    "edge/certificate-issued": _acme_bugs(names=("shop.example.com",)),
    "edge/certificate-renewed": _acme_bugs(never_renews=True),
    "edge/certificate-authority-away": _acme_bugs(gives_up=True),
    "edge/certificate-expired": _no_alerts,
    "edge/certificate-revoked": _acme_bugs(ignores_revocation=True),
    "edge/https-redirect": _traefik_bugs(no_redirect=True),
    "edge/unknown-host": _traefik_bugs(serves_any_host=True),
    "edge/client-address": _traefik_bugs(trusts_forwarded_for=True),
    "edge/gateway-from-traefik-only": _gateway_without_policies,
    "edge/access-log": _traefik_bugs(loses_log_lines=True),
    "edge/rate-limit": _traefik_bugs(no_rate_limit=True),
    "edge/unhealthy-gateway": _traefik_bugs(no_health_checks=True),
    "edge/circuit-breaker": _traefik_bugs(no_circuit_breaker=True),
    "edge/traefik-killed": _traefik_bugs(loses_routes=True),
    "edge/ban-passwords": _fail2ban_bugs(never_bans=True),
    "edge/ban-scans": _fail2ban_bugs(late_s=1.0),
    "edge/ban-ends": _fail2ban_bugs(never_lifts=True),
    "edge/ban-outlives-restart": _fail2ban_bugs(loses_bans=True),
    "edge/ban-floods": _fail2ban_bugs(never_bans=True),
}
_MORE_SABOTAGES = (
    ("edge/certificate-renewed", _acme_bugs(interrupts=True)),
    ("edge/certificate-authority-away", _acme_bugs(interrupts=True)),
    ("edge/certificate-expired", _acme_bugs(gives_up=True)),
    ("edge/certificate-revoked", _acme_bugs(never_renews=True)),
    ("edge/rate-limit", _traefik_bugs(one_limit_for_all=True)),
    ("edge/circuit-breaker", _traefik_bugs(breaker_stays_open=True)),
    ("edge/ban-passwords", _fail2ban_bugs(strict=3)),
    ("edge/ban-scans", _fail2ban_bugs(bans_everybody=True)),
    ("edge/ban-scans", _traefik_bugs(trusts_forwarded_for=True)),
    ("edge/ban-floods", _traefik_bugs(no_rate_limit=True)),
)


@_every_scenario
def test_scenario_passes_on_a_conformant_ingress(name: str) -> None:
    """Development has one gateway pod, production has three."""
    for environment in ("development", "production"):
        result = FakePlatformRun(_BY_NAME[name], environment).execute()
        assert result.verdict is Status.PASS, (environment, result.reason, result.evidence)


@pytest.mark.parametrize(("name", "sabotage"), [*SABOTAGES.items(), *_MORE_SABOTAGES])
def test_scenario_fails_on_a_sabotaged_ingress(name: str, sabotage: Sabotage) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    sabotage(run.platform)
    result = run.execute()
    assert result.verdict is Status.FAIL, (result.reason, result.evidence)
    assert result.evidence


@pytest.mark.parametrize("name", ["edge/rate-limit", "edge/ban-floods"])
@pytest.mark.parametrize(("doubts", "floods"), [([False], 1), ([True, False], 2), ([True] * 9, 4)])
def test_a_doubtful_flood_is_repeated_a_few_times(
    name: str, doubts: list[bool], floods: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    answers = iter(doubts)
    monkeypatch.setattr("sim.scenarios.edge.outages.is_doubtful", lambda *_: next(answers))
    run = FakePlatformRun(_BY_NAME[name])
    result = run.execute()
    assert (result.verdict, sum(o.op == "flood" for o in run.observations)) == (Status.PASS, floods)


def test_every_scenario_has_a_sabotage() -> None:
    """Without one, nothing shows that the scenario can fail."""
    assert set(SABOTAGES) == set(_BY_NAME)


@_every_scenario
def test_empty_history_is_unknown(name: str) -> None:
    assert FakePlatformRun(_BY_NAME[name]).judged(()).verdict is Status.UNKNOWN


@_every_scenario
def test_incomplete_history_does_not_pass_and_json_gives_the_same_result(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    live, seen = run.execute(), run.observations
    kinds = {o.op for o in seen} - {"fault", "intent"}
    parts = [seen[: len(seen) // 2], *(tuple(o for o in seen if o.op != op) for op in kinds)]
    parts.append(
        tuple(
            replace(o, outcome=Outcome.INDETERMINATE, detail={**o.detail, "by": NOBODY, "status": 0})
            for o in seen
            if o.op != "fault"
        )
    )
    for part in parts:
        assert run.judged(part).verdict is not Status.PASS, [o.op for o in part]
    again = tuple(replace(o, detail=json.loads(o.to_json())["detail"]) for o in seen)
    assert run.judged(again) == live, "from the file, word for word"


@_every_scenario
def test_scenario_does_not_pass_when_traefik_is_killed(name: str) -> None:
    run = FakePlatformRun(_BY_NAME[name])
    run.platform.control.kill("traefik")
    assert run.execute().verdict is not Status.PASS
