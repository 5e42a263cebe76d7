"""The ingress of a running stack, through the clients that a developer uses: curl, openssl and the command line."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest
from cryptography import x509

from sim.cli.stack.welcome import welcome
from sim.documented.containers.stack import DocumentedStack
from sim.servers.traefik.certificate import authority_of
from sim.support.waiting import poll

_UNTRUSTED = 60  # curl's exit code for a certificate that it does not trust


def _curl(command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=False, timeout=30)


def test_the_printed_command_opens_the_shop_by_its_host_name(platform: DocumentedStack) -> None:
    """With the stack's authority; without it the certificate is worth nothing."""
    secure = welcome(platform.id, platform.plan, platform.rows()).secure
    assert secure is not None
    command = "\n".join(secure.lines("/api/products?limit=3")[1:])
    answered = _curl(command)
    assert answered.returncode == 0, answered.stderr
    assert "items" in json.loads(answered.stdout)
    authority = next(line for line in command.splitlines() if "--cacert" in line)
    assert _curl(command.replace(f"{authority}\n", "")).returncode == _UNTRUSTED


def _s_client(platform: DocumentedStack, host: str, authority: Path | None) -> subprocess.CompletedProcess[str]:
    """One handshake that verifies chain and host name; without ``authority`` against the system's trust store."""
    where = platform.engine.endpoint("traefik", "https")
    command = ["openssl", "s_client", "-connect", f"{where.host}:{where.port}", "-servername", host]
    command += ["-verify_hostname", host, "-verify_return_error", *(["-CAfile", str(authority)] if authority else [])]
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=60)


@pytest.mark.parametrize("by_acme", [False, True])
def test_openssl_accepts_the_same_certificate_as_the_scenarios(
    platform: DocumentedStack, tmp_path: Path, *, by_acme: bool
) -> None:
    """Like them it refuses the certificate without its authority."""
    site = platform.servers.ingress()
    root = authority_of(platform.secrets[platform.plan.server("traefik").facts["certificate_secret"]])
    if by_acme:
        root = platform.servers.client("acme-server").root()
        site = site.site(platform.plan.server("acme-server").facts["certified_host"], root)
    authority = tmp_path / "authority.pem"
    authority.write_text(root)
    # A renewal may come between the handshakes: then they are repeated.
    before, accepted, after = poll(
        lambda: (site.handshake(), _s_client(platform, site.host, authority), site.handshake()),
        platform.clock,
        deadline_s=120,
        satisfied=lambda seen: seen[0].serial == seen[2].serial != "",
    )
    assert accepted.returncode == 0, accepted.stderr
    assert "Verification: OK" in accepted.stdout
    presented = x509.load_pem_x509_certificate(accepted.stdout.encode())
    assert presented.serial_number == int(before.serial, 16) == int(after.serial, 16)
    refused = _s_client(platform, site.host, None)
    assert refused.returncode != 0
    assert "certificate verify failed" in refused.stderr


def test_openssl_gets_no_certificate_for_an_unknown_host(platform: DocumentedStack) -> None:
    refused = _s_client(platform, "sim-nobody.example.com", None)
    assert refused.returncode != 0
    assert "unrecognized name" in refused.stderr


def test_a_ban_is_known_to_a_reset_and_lifted_by_hand(platform: DocumentedStack) -> None:
    """By the command that the documentation names."""
    bans = platform.servers.settings("fail2ban")
    assert bans is not None
    assert platform.engine.execute("fail2ban", ("fail2ban-client", "set", "scans", "banip", "198.51.100.7"))[0] == 0
    assert bans.read() == {"ban 198.51.100.7": "scans"}
    lift = [sys.executable, "-m", "sim", "shell", "--stack", platform.id, "fail2ban", "unban", "--all"]
    assert subprocess.run(lift, stdin=subprocess.DEVNULL, check=False, timeout=60).returncode == 0
    assert bans.read() == {}
