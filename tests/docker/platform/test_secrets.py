"""The secrets store with its own client, a rotation undone by another process, and searches for secrets by value."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from random import Random

import pytest
from sim.scenarios.secrets.checks.rotation import ALL_SERVERS
from sim.scenarios.secrets.credentials import Rotation
from sim.scenarios.secrets.sessions import as_operator, secret_sync

from sim.clock import SystemClock
from sim.documented.containers.stack import DocumentedStack
from sim.documented.servers.vault.entries import login_secret
from sim.engine import labels
from sim.history import History
from sim.scenario import ScenarioContext
from sim.servers.credentials import ACCEPTED
from sim.stacks.saved import active_faults, state
from sim.stacks.undo import ActiveFault
from sim.support.waiting import poll
from sim.topology.load import parse_topology

_REPOSITORY = Path(__file__).parents[3]
_SEARCH = 'printf %s "$PATTERNS" > /canary && find / -xdev -type f -exec grep -lFf /canary {} + ; true'
_OWN, _FOREIGN = "secret/database/orders-service-mysql", "secret/database/auth-service-mysql"


def _sim(*words: str) -> str:
    done = subprocess.run(
        [sys.executable, "-m", "sim", *words], check=False, capture_output=True, text=True, input="", timeout=300
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def context(platform: DocumentedStack) -> ScenarioContext:
    """A context for calling single steps of a scenario."""
    topology = parse_topology(platform.saved.topology, "the stack's topology")
    rng = Random(1)  # noqa: S311 - reproducible, not secret
    return ScenarioContext(
        "test", topology, platform.plan, platform.servers, platform.control, SystemClock(), rng, History(), 0.0
    )


def _cli(platform: DocumentedStack, token: str, *words: str, **variables: str) -> tuple[int, str]:
    """Run ``bao`` or ``vault`` in the store's container."""
    (vault,) = platform.plan.of_kind("vault")
    variables |= {"VAULT_ADDR": f"http://127.0.0.1:{vault.port('http').number}", "VAULT_TOKEN": token}
    return platform.engine.execute(vault.name, (vault.facts["program"], *words), variables)


def test_the_stores_own_client_agrees_with_the_scenarios(platform: DocumentedStack, context: ScenarioContext) -> None:
    """Logged in with a service's AppRole, it reads what the service's Secret has, and nothing else."""
    secret_id = platform.secrets[login_secret("orders-service")]
    code, token = _cli(
        platform, "", "write", "-field=token", "auth/approle/login", "role_id=orders-service", f"secret_id={secret_id}"
    )
    assert code == 0, token
    sync = secret_sync(context, "orders-service")
    sync.reconcile(0.0)
    assert _cli(platform, token, "kv", "get", "-field=password", _OWN) == (0, sync.variables()["DB_PASSWORD"])
    for forbidden in (("get", _FOREIGN), ("put", _OWN, "password=other"), ("list", "secret/database")):
        code, output = _cli(platform, token, "kv", *forbidden)
        assert (code, "permission denied" in output) == (2, True), forbidden
    printed = _sim("shell", "--stack", platform.id, "vault", "kv", "get", "-field=password", _FOREIGN)
    assert printed.strip() == platform.secrets["AUTH_SERVICE_MYSQL_PASSWORD"]


def test_another_process_undoes_an_abandoned_rotation(platform: DocumentedStack, context: ScenarioContext) -> None:
    """It has only the stored undo steps, and knows none of the new passwords."""
    rotation = Rotation.of(context, "products", ALL_SERVERS)
    fault = ActiveFault("credential rotation", tuple(rotation.pods), tuple(rotation.undo_steps()), "")
    platform.control.record_fault(fault)

    def accepted(*, old: bool, new: bool) -> bool:
        return poll(
            lambda: all(tuple(code == ACCEPTED for code in c.log_in()) == (old, new) for c in rotation.changes),
            context.clock,
            deadline_s=60.0,
        )

    try:
        rotation.add_new()
        rotation.revoke_old()
        assert accepted(old=False, new=True)
    finally:
        _sim("fault", "heal", "--all", "--stack", platform.id)
        for pod in rotation.pods:
            platform.wait_ready(pod)
    assert accepted(old=True, new=False)
    assert not active_faults.load(platform.id)
    for change in rotation.changes:
        assert as_operator(context).read(change.path) == {"username": change.old.user, "password": change.old.password}


def _patterns(platform: DocumentedStack) -> list[str]:
    """Each secret's value; of one in PEM format, whose line breaks may be escaped, its first full line."""
    return [max(re.split(r"\n|\\n", value), key=len) for value in platform.secrets.values()]


def _containing(paths: Iterable[Path], patterns: list[str]) -> list[Path]:
    wanted = [pattern.encode() for pattern in patterns]
    contents = ((path, path.read_bytes()) for path in paths if path.is_file())
    return [path for path, content in contents if any(pattern in content for pattern in wanted)]


def test_no_secret_is_in_a_report_or_in_the_repository(platform: DocumentedStack, tmp_path: Path) -> None:
    """The report is of scenarios that read every secret. The stack's private folder shows that the search works."""
    patterns = _patterns(platform)
    _sim("run", "secrets/own-only", "secrets/sync", "--stack", platform.id, "--report", str(tmp_path))
    report = list(tmp_path.rglob("*"))
    assert {"history.jsonl", "index.html"} <= {path.name for path in report}
    checked_out = [
        path for name in ("sim", "scenarios", "compose", "tests") for path in (_REPOSITORY / name).rglob("*")
    ]
    sources = [path for path in (*_REPOSITORY.iterdir(), *checked_out) if path.suffix != ".pyc"]
    assert _containing([*report, *sources], patterns) == []
    assert _containing(state.folder(platform.id).iterdir(), patterns)


def test_no_secret_is_in_an_image(platform: DocumentedStack) -> None:
    """In no file, setting or build step. A file planted in the container shows that the search works."""
    client, patterns = platform.engine.client, _patterns(platform)
    for image in sorted({server.image.reference for server in platform.plan.servers}):
        described = json.dumps([client.api.inspect_image(image), client.api.history(image)])
        assert not any(pattern in described for pattern in patterns), image
        found = client.containers.run(
            image,
            entrypoint=["sh", "-c", _SEARCH],
            environment={"PATTERNS": "\n".join(patterns)},
            user="0",
            network_mode="none",
            labels={labels.STACK: platform.id},
            remove=True,
        )
        assert found.decode().split() == ["/canary"], image
