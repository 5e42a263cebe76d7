"""The documented platform's checkout as a journey, for the ``sim.toml`` beside a rendered tree."""

from __future__ import annotations

from string import Template

from sim.documented.render.kustomize.services import secret_name_of
from sim.documented.servers.service.environment import ADMIN_EMAIL, AUTH
from sim.topology import programs
from sim.topology.model import Topology

_SERVICES = frozenset({AUTH, "products", "addresses", "baskets", "orders", "deliveries"})
_JOURNEY = Template("""\
# sim verify places orders during every drill, and counts them afterwards. See: sim docs journeys
[[journeys]]
name = "checkout"

# The administrator puts a product on sale.
[[journeys.setup]]
url = "$api/auth/login"
json = {email = "$admin", password = "{secret.$secret/ADMIN_PASSWORD}"}

[[journeys.setup]]
url = "$api/products/categories"
$token
json = {slug = "sim-verify", name = "Tests"}

[[journeys.setup]]
url = "$api/products"
$token
json = {sku = "SIM-VERIFY", name = "Test product", category = "sim-verify", unit_price_cents = 100}

[[journeys.setup]]
url = "$api/products/SIM-VERIFY/stock"
$token
json = {change = 10000, reason = "for the journey"}

# Each order has a new customer, whose id tells it from the others.
[[journeys.write]]
url = "$api/auth/register"
json = {email = "{id}@example.com", password = "of-{id}", name = "{id}"}

[[journeys.write]]
url = "$api/auth/login"
json = {email = "{id}@example.com", password = "of-{id}"}

[[journeys.write]]
url = "$api/addresses"
$token
json = {recipient = "{id}", line1 = "1 rue de Rivoli", postal_code = "75001", city = "Paris", country = "FR"}

[[journeys.write]]
url = "$api/baskets/current/items/SIM-VERIFY"
method = "PUT"
$token
json = {quantity = 1}

[[journeys.write]]
url = "$api/orders/checkout"
$token
json = {address_id = "{answer.address_id}"}

# An order is confirmed once its stock is taken and its delivery is created. The token is the administrator's.
[journeys.read]
url = "$api/orders?user={answer.user_id}&state=confirmed"
$token
contains = "{answer.user_id}"
""")


def checkout_journey(topology: Topology) -> str:
    """Returns its lines; empty unless the gateway and all services of a checkout keep the documented contract."""
    gateway = topology.gateway
    if not gateway.keeps_contract or not programs.contract_services(topology).keys() >= _SERVICES:
        return ""
    return _JOURNEY.substitute(
        api=f"http://{gateway.name}:{gateway.http_port}/api",
        admin=ADMIN_EMAIL,
        secret=secret_name_of(topology.services[AUTH].name),
        token='headers = {Authorization = "Bearer {answer.access_token}"}',  # noqa: S106 - a placeholder
    )
