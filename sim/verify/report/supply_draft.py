"""The lines for ``sim.toml`` that give the pods what they were seen to miss, and settle what sim has guessed."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from sim.history import Observation
from sim.manifests.discover.connections.ingress_routes import ingress_routes
from sim.manifests.discover.inventory import Inventory
from sim.report.groups import short_name
from sim.servers.stores import STORES
from sim.support.settings.toml_text import printable_text, toml_key, toml_value
from sim.support.wording import some
from sim.verify.checks.doubts.failure import TLS_ERROR, UNTRUSTED_CERTIFICATE
from sim.verify.checks.doubts.on_own_cluster import failed_on_guesses
from sim.verify.events.start import Guess, Missing, Start

_MAX_KEYS = 6
_HTTP_PORTS = frozenset({0, 80, 443, 8080, 8443})
_CA_FILE = '# ca_file = "/etc/ssl/provider.pem"  # where the pod has that authority'


def settling_lines(observations: Sequence[Observation], inventory: Inventory) -> str:
    """Valid TOML for all workloads. It has the guesses only of those that did not start."""
    missing: dict[str, list[Missing]] = defaultdict(list)
    for event in Missing.all_in(observations):
        missing[event.server].append(event)
    starts = Start.all_in(observations)
    on_guesses = failed_on_guesses(starts, inventory)
    failed = [start for start in starts if start.target in on_guesses]
    log = "\n".join(f"{start.cause.log}\n{start.cause.evidence}" for start in failed if start.cause).lower()
    guesses = [guess for start in failed for guess in start.guesses]
    own_hosts = {route.rule.host for route in ingress_routes(inventory)} if missing else set()
    lines: list[str] = []
    for server, events in missing.items():
        if server not in own_hosts:
            lines += _missing_lines(server, events)
        elif any(event.target == start.target for event in events for start in failed):
            lines.append(f"# {printable_text(server)} is a route of these manifests. Here, pods must call its Service.")
    for guess in {guess.server: guess for guess in guesses if guess.server and guess.server not in missing}.values():
        lines += _server_lines(guess, log)
    for holder in dict.fromkeys(guess.holder for guess in guesses if guess.holder):
        lines += _value_lines(holder, [guess for guess in guesses if guess.holder == holder], log)
    return "".join(f"{line}\n" for line in lines)


def _missing_lines(server: str, events: Sequence[Missing]) -> Iterator[str]:
    askers = printable_text(some(list(dict.fromkeys(short_name(event.target) for event in events))))
    table = f"supply.servers.{toml_key(server)}"
    first = max(events, key=lambda event: (bool(event.compose), bool(event.kind), event.port))
    if not first.is_supplied:
        yield f"[{table}]  # asked for by {askers}"
        yield from _what_may_run(first)
        return
    for port in sorted({event.port for event in events} - {0}):
        yield f"# {askers} tried another port. Add to [{table}]: port = {port}"
    if requests := list(dict.fromkeys((event.method, event.path) for event in events if event.path)):
        yield f"# No answer for {askers}. Add to the answers of [{table}]:"
        yield from (f"#   {toml_value({'method': method, 'path': path, 'json': {}})}," for method, path in requests)


def _what_may_run(event: Missing) -> Iterator[str]:
    if event.compose:
        yield f"compose = {toml_value(event.compose)}"
    elif event.kind:
        yield f"kind = {toml_value(event.kind)}"
    elif event.scheme.startswith("http") or (not event.scheme and event.port in _HTTP_PORTS):
        yield "answers = []  # the next run lists its requests; or set compose or image"
    else:
        yield 'image = ""  # one that serves it; or set compose'
    if event.port not in {0, 80, 443} and not event.scheme:
        yield f"port = {event.port}"


def _server_lines(guess: Guess, log: str) -> Iterator[str]:
    table = f"[supply.servers.{toml_key(guess.server)}]"
    if not guess.kind:  # the settings describe it
        yield from [f"# Add to {table}:", _CA_FILE] if UNTRUSTED_CERTIFICATE.search(log) else ()
        return
    yield table
    yield f"kind = {toml_value(guess.kind)}"
    managed = STORES[guess.kind].managed
    if UNTRUSTED_CERTIFICATE.search(log):
        yield _CA_FILE
    elif managed and managed.tls and TLS_ERROR.search(log):
        yield "# tls = true"
    if managed and managed.loads_sql:
        yield '# load = "schema.sql"  # if no Job creates its tables'


def _value_lines(holder: str, guesses: Sequence[Guess], log: str) -> Iterator[str]:
    """The keys are comments, so that one which the user leaves alone keeps sim's value. Those in the log come first."""
    source: Mapping[str, str] = next(filter(None, (guess.likely_source for guess in guesses)), {})
    if source:
        yield f"[supply.sources.{toml_key(holder)}]"
        yield from (f"{key} = {toml_value(value)}" for key, value in source.items())
        return
    keys = list(dict.fromkeys(key for guess in guesses for key in guess.keys))
    yield f"[supply.values.{toml_key(holder)}]"
    likely_first = sorted(keys, key=lambda key: key.lower() not in log)
    yield from (f'# {toml_key(key)} = ""' for key in likely_first[:_MAX_KEYS])
    if len(keys) > _MAX_KEYS:
        yield f"# and {len(keys) - _MAX_KEYS} more"
    if not keys:
        yield '# KEY = ""  # each that the application needs'
