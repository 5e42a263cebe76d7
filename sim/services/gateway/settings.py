"""The gateway's own settings, in addition to the common ones: services, JWT, limits and trusted proxies."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import ip_network

from sim.services.framework.settings import Reader, Settings, read_settings


@dataclass(frozen=True, slots=True)
class GatewaySettings:
    """``services`` maps keys to deployment names, ``http_services`` to URLs. ``rate_limit_per_s`` 0 means no limit."""

    framework: Settings
    jwt_secret: str = field(repr=False)
    jwt_issuer: str
    jwt_audience: str
    services: Mapping[str, str]
    request_timeout_s: float
    max_in_flight: int
    max_body_bytes: int
    rate_limit_per_s: float
    rate_limit_burst: int
    trusted_proxies: tuple[str, ...]
    http_services: Mapping[str, str] = field(default_factory=dict)


def read_gateway_settings(environment: Mapping[str, str]) -> GatewaySettings:
    """Raises SettingsInvalid. TRUSTED_PROXIES may be empty: X-Forwarded-For is then ignored."""
    framework = read_settings(environment)
    reader = Reader(environment)
    http_services = reader.pairs("HTTP_SERVICES") if environment.get("HTTP_SERVICES") else {}
    if not all(url.startswith("http://") for url in http_services.values()):
        reader.mistake("HTTP_SERVICES", "not a list of key=http://…")
    settings = GatewaySettings(
        framework=framework,
        jwt_secret=reader.text("JWT_SECRET"),
        jwt_issuer=reader.text("JWT_ISSUER"),
        jwt_audience=reader.text("JWT_AUDIENCE"),
        services={} if http_services and not environment.get("SERVICES") else reader.pairs("SERVICES"),
        request_timeout_s=reader.number("REQUEST_TIMEOUT_S", 0.05, 300),
        max_in_flight=reader.whole("MAX_IN_FLIGHT", 1, 100_000),
        max_body_bytes=reader.whole("MAX_BODY_BYTES", 1, 64 * 1024 * 1024),
        rate_limit_per_s=reader.number("RATE_LIMIT_PER_S", 0, 1_000_000),
        rate_limit_burst=reader.whole("RATE_LIMIT_BURST", 1, 1_000_000),
        trusted_proxies=_networks(reader, environment),
        http_services=http_services,
    )
    reader.finish()
    return settings


def _networks(reader: Reader, environment: Mapping[str, str]) -> tuple[str, ...]:
    found = tuple(part.strip() for part in environment.get("TRUSTED_PROXIES", "").split(",") if part.strip())
    for network in found:
        try:
            ip_network(network, strict=False)
        except ValueError:
            reader.mistake("TRUSTED_PROXIES", "not a list of networks in CIDR notation")
    return found
