"""``sim seed``: fills a running platform with realistic shop data through its gateway."""

from __future__ import annotations

import json
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

import click

from sim.cli import options
from sim.cli.terminal.progress import console, is_live
from sim.cli.terminal.spinner import spinner
from sim.clock import SystemClock
from sim.documented.seeding.client import ShopClient, check_gateway, checked_url, new_session, served
from sim.documented.seeding.fill import Progress, SeedingCounts, fill
from sim.documented.seeding.generate import MOST_PRODUCTS, generate
from sim.documented.seeding.shop import SERVICES, part_for
from sim.documented.servers.service.environment import AUTH
from sim.errors import BadInput
from sim.support.redaction import GATE

_LARGEST_SEED = 2**63 - 1
_WIDTH = 80
_DEFAULT_EMAIL = "admin@example.com"


@dataclass(frozen=True, slots=True)
class GatewayLogin:
    """The gateway's URL and the administrator's login.

    ``services`` are the keys of the running services; None: ask the gateway.
    """

    url: str
    email: str
    password: str
    services: frozenset[str] | None = None


@click.command()
@options.stack_option
@click.option("--url", metavar="URL", help="The URL of an external gateway, such as http://127.0.0.1:8100.")
@click.option(
    "--seed",
    type=click.IntRange(0, _LARGEST_SEED),
    default=1,
    show_default=True,
    help="The random seed; the same seed gives the same data.",
)
@click.option(
    "--products",
    type=click.IntRange(1, MOST_PRODUCTS),
    default=60,
    show_default=True,
    metavar="N",
    help="Number of products; a higher number adds to those of the same seed.",
)
@click.option(
    "--email",
    envvar="SIM_ADMIN_EMAIL",
    metavar="ADDRESS",
    help="The administrator's e-mail address. Also SIM_ADMIN_EMAIL.",
)
@click.option(
    "--password",
    envvar="SIM_ADMIN_PASSWORD",
    metavar="SECRET",
    help="Their password, better given as SIM_ADMIN_PASSWORD. Default: the stack's own.",
)
@options.json_option
def seed(
    *,
    stack: str | None,
    url: str | None,
    seed: int,
    products: int,
    email: str | None,
    password: str | None,
    as_json: bool,
) -> None:
    """Load sample shop data: catalogue, pictures, stock, FAQ, newsletters, sites, customers.

    It is idempotent: existing data is not changed, and an interrupted run is completed.
    """
    if url and stack:
        raise BadInput("--stack and --url are mutually exclusive.", next_step="one of --stack and --url")
    GATE.learn([password or ""])
    entrance = _at_url(url, email, password) if url else _of_stack(stack, email, password)
    check_gateway(entrance.url)
    with new_session() as session:
        gateway = ShopClient(entrance.url, session, SystemClock())
        services = served(gateway, SERVICES) if entrance.services is None else entrance.services
        if AUTH not in services:
            raise BadInput(f"{entrance.url} has no auth service, which seeding needs to sign in as an administrator.")
        shop, left_out = part_for(generate(seed, products), services)
        with _progress(quiet=as_json) as progress:
            outcome = fill(gateway, entrance.email, entrance.password, shop, progress)
    if as_json:
        click.echo(json.dumps(_document(entrance.url, seed, outcome, left_out), indent=2, ensure_ascii=False))
    else:
        _print(entrance.url, seed, outcome, left_out)


def _at_url(url: str, email: str | None, password: str | None) -> GatewayLogin:
    if not password:
        raise BadInput("The administrator's password is not known.", next_step="SIM_ADMIN_PASSWORD=… sim seed --url …")
    return GatewayLogin(checked_url(url), email or _DEFAULT_EMAIL, password)


def _of_stack(stack: str | None, email: str | None, password: str | None) -> GatewayLogin:
    """The gateway and login of a stack; given values override the stack's own. Raises BadInput without a gateway."""
    from sim.documented.containers.stack import open_stack  # noqa: PLC0415
    from sim.engine.connection import connect  # noqa: PLC0415 - drivers are imported only when needed
    from sim.stacks.inventory import resolve_stack_id  # noqa: PLC0415

    found = open_stack(connect(), resolve_stack_id(stack))
    gateways = [server for server in found.plan.servers if server.kind == "gateway"]
    states = found.engine.states()
    running = [server for server in gateways if states[server.name] == "running"]
    if not running:
        raise BadInput(
            f"Stack {found.id} has no running gateway.",
            evidence=", ".join(f"{server.name}: {states[server.name]}" for server in gateways),
            next_step="sim up without --only, or --url",
        )
    facts = next((server.facts for server in found.plan.servers if "admin_email" in server.facts), {})
    secret = found.secrets.get(facts.get("admin_password_secret", ""), "")
    if not (password or secret):
        raise BadInput(f"Stack {found.id} has no auth service.", next_step="sim up without --only")
    return GatewayLogin(
        f"http://{found.engine.endpoint(running[0].name, 'http')}",
        email or facts.get("admin_email", _DEFAULT_EMAIL),
        password or secret,
        frozenset(server.facts["service"] for server in found.plan.of_kind("service") if server.keeps_contract),
    )


@contextmanager
def _progress(*, quiet: bool) -> Iterator[Progress]:
    """A status line on a terminal; elsewhere the text of the heartbeat."""
    target = console()
    if quiet or not is_live(target):
        with spinner("signing in") as shown:
            yield lambda what, done, total: shown.show(f"{what} ({done}/{total})")
        return
    with target.status("signing in") as line:
        yield lambda what, done, total: line.update(f"{what} ({done}/{total})")


def _document(url: str, seed: int, outcome: SeedingCounts, left_out: Sequence[str]) -> dict[str, object]:
    return {
        "url": url,
        "seed": seed,
        "changed": outcome.changed,
        "made": dict(outcome.made),
        "there_already": dict(outcome.there),
        "customers": outcome.customers,
        "customers_with_other_passwords": outcome.changed_passwords,
        "left_out": list(left_out),
    }


def _print(url: str, seed: int, outcome: SeedingCounts, left_out: Sequence[str]) -> None:
    click.echo(f"seed {seed} at {url}")
    if outcome.changed:
        click.echo(_describe_counts("made", outcome.made))
    if outcome.there:
        click.echo(_describe_counts("there already" if outcome.changed else "nothing to change", outcome.there))
    if left_out:
        click.echo(_wrap(f"skipped, as this shop has no service for them: {', '.join(left_out)}"))
    for customer in outcome.customers:
        click.echo(f"customer {customer['email']}  password {customer['password']}")
    for email in outcome.changed_passwords:
        click.echo(f"customer {email} has another password and was left alone")


def _describe_counts(title: str, counts: Mapping[str, int]) -> str:
    items = ", ".join(f"{count} {what}" for what, count in counts.items())
    return _wrap(f"{title}: {items}")


def _wrap(text: str) -> str:
    return textwrap.fill(text, _WIDTH, subsequent_indent="  ")
