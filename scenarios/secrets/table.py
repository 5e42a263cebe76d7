"""The secrets store: isolation between services, the audit log, the sync, rotation and outages."""

from __future__ import annotations

from sim.scenario import Capability, Scenario

from ..declaring import needing
from . import access, outage, rotation, sync
from .checks import access as access_checks
from .checks import rotation as rotation_checks
from .checks.outage import judge_outage
from .checks.sync import judge_sync

_SHOP = ("vault", "gateway", "service", "mysql", "rabbitmq", "redis", "object-store")

_CLAIMS = (
    Scenario(
        name="secrets/own-only",
        claim="Each service reads its own credentials in the secrets store, with the values in use, and nobody else's.",
        section="10",
        needs=("vault",),
        run=access.read_everything,
        judge=access_checks.judge_own_secrets,
        essential=False,
        source="Vault documentation, Policies and AppRole",
    ),
    Scenario(
        name="secrets/wide-policy",
        claim="A policy that lets a service read others' credentials is caught.",
        section="10",
        needs=("vault",),
        run=access.widen_a_policy,
        judge=access_checks.judge_wide_policy,
        essential=False,
        source="Negative control",
        capabilities=(Capability.FAULTS,),
    ),
    Scenario(
        name="secrets/audit-log",
        claim="Each login and each attempt to read a secret is in the audit log, refused ones too, and no secret is.",
        section="10",
        needs=("vault",),
        run=access.audit,
        judge=access_checks.judge_audit,
        essential=False,
        source="Vault documentation, Audit devices",
    ),
    Scenario(
        name="secrets/environment",
        claim="No pod has a credential in its environment or on its command line that another owns.",
        section="10",
        needs=("gateway", "service"),
        run=access.exposed,
        judge=access_checks.judge_exposed,
        all_services=True,
    ),
    Scenario(
        name="secrets/sync",
        claim="The store holds every credential; each service's Secret has its own, and follows a change on refresh.",
        section="10",
        needs=("vault", "gateway", "service"),
        run=sync.sync_all,
        judge=judge_sync,
        all_services=True,
        essential=False,
        capabilities=(Capability.FAULTS,),
    ),
    Scenario(
        name="secrets/rotation",
        claim="While a database's password is rotated every order succeeds, and afterwards the old one is refused.",
        section="10",
        needs=_SHOP,
        run=rotation.rotate_database,
        judge=rotation_checks.judge_database,
        needs_reset_after=True,
        essential=False,
        source="MySQL 8.0 manual, Dual Password Support; External Secrets Operator documentation",
        capabilities=(Capability.FAULTS, Capability.POD_CHANGES),
    ),
    Scenario(
        name="secrets/rotation-shared",
        claim="While RabbitMQ, Redis and S3 credentials are rotated every order succeeds; then the old are refused.",
        section="10",
        needs=_SHOP,
        run=rotation.rotate_shared,
        judge=rotation_checks.judge_shared,
        needs_reset_after=True,
        essential=False,
        capabilities=(Capability.FAULTS, Capability.POD_CHANGES),
    ),
    Scenario(
        name="secrets/rotation-without-grace",
        claim="When old credentials are revoked before the pods have new ones, logins are refused and requests fail.",
        section="10",
        needs=_SHOP,
        run=rotation.rotate_without_grace,
        judge=rotation_checks.judge_without_grace,
        needs_reset_after=True,
        essential=False,
        source="Negative control",
        capabilities=(Capability.FAULTS, Capability.POD_CHANGES),
    ),
    Scenario(
        name="secrets/store-away",
        claim="While the secrets store is sealed or down, services keep working and new pods wait; it auto-unseals.",
        section="10",
        needs=_SHOP,
        run=outage.take_away,
        judge=judge_outage,
        needs_reset_after=True,
        essential=False,
        source="Vault documentation, Seal/Unseal",
        capabilities=(Capability.FAULTS, Capability.POD_CHANGES),
    ),
)
SCENARIOS: tuple[Scenario, ...] = needing(_CLAIMS, Capability.PLANNED_SERVERS)
