"""What a run has shown of the objects that sim supplied: who used them, and which guesses to settle in sim.toml."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.history import Observation
from sim.manifests.discover.inventory import Inventory
from sim.servers.stores import STORES
from sim.support.settings.toml_text import toml_key, toml_value
from sim.verify.checks.doubts.failure import TLS_ERROR, UNTRUSTED_CERTIFICATE
from sim.verify.checks.doubts.on_own_cluster import failed_on_guesses
from sim.verify.checks.supplied import users_of_supplied
from sim.verify.events import operations as ops
from sim.verify.events.start import Guess, Start
from sim.verify.report.supplied import SuppliedRow

_MAX_KEYS = 6


def with_users(
    rows: Sequence[SuppliedRow], observations: Sequence[Observation], inventory: Inventory
) -> tuple[SuppliedRow, ...]:
    if not any(row.subject for row in rows) or not any(each.scenario == ops.SURVIVES for each in observations):
        return tuple(rows)
    users = users_of_supplied(observations, inventory)
    return tuple(
        replace(row, used_by=tuple(sorted(users.get(row.subject, ())))) if row.subject else row for row in rows
    )


def settling_lines(observations: Sequence[Observation], inventory: Inventory) -> str:
    """Valid TOML for the guesses of the workloads that did not start; empty if all did."""
    starts = Start.all_in(observations)
    on_guesses = failed_on_guesses(starts, inventory)
    failed = [start for start in starts if start.target in on_guesses]
    log = "\n".join(f"{start.cause.log}\n{start.cause.evidence}" for start in failed if start.cause).lower()
    keys: dict[str, dict[str, None]] = {}
    servers: dict[str, Guess] = {}
    for guess in (guess for start in failed for guess in start.guesses):
        if guess.server:
            servers[guess.server] = guess
        else:
            keys.setdefault(guess.holder, {}).update(dict.fromkeys(guess.keys))
    lines = [line for guess in servers.values() for line in _server_lines(guess, log)]
    lines += (line for holder, own in keys.items() for line in _value_lines(holder, list(own), log))
    return "".join(f"{line}\n" for line in lines)


def _server_lines(guess: Guess, log: str) -> Iterator[str]:
    yield f"[supply.servers.{toml_key(guess.server)}]"
    yield f"kind = {toml_value(guess.kind)}"
    managed = STORES[guess.kind].managed
    if UNTRUSTED_CERTIFICATE.search(log):
        yield '# ca_file = "/etc/ssl/provider.pem"  # where the pod has that authority'
    elif managed and managed.tls and TLS_ERROR.search(log):
        yield "# tls = true"
    if managed and managed.loads_sql:
        yield '# load = "schema.sql"  # if no Job creates its tables'


def _value_lines(holder: str, keys: Sequence[str], log: str) -> Iterator[str]:
    """They are comments, so that a key which the user leaves alone keeps sim's value. Those in the log come first."""
    yield f"[supply.values.{toml_key(holder)}]"
    likely_first = sorted(keys, key=lambda key: key.lower() not in log)
    yield from (f'# {toml_key(key)} = ""' for key in likely_first[:_MAX_KEYS])
    if len(keys) > _MAX_KEYS:
        yield f"# and {len(keys) - _MAX_KEYS} more"
    if not keys:
        yield '# KEY = ""  # each that the application needs'
