"""How applications name their mail server."""

from __future__ import annotations

import re
from urllib.parse import quote

from sim.servers.discovered.conventions import ClientConfiguration, Conventions, Needs

PORT, TLS_PORT, WEB_PORT = 25, 465, 8025
_SUBMISSION_PORT = 587
_STARTTLS_PORTS = (PORT, _SUBMISSION_PORT, 2525, 2587)
_TLS_PORTS = (TLS_PORT, 2465)
_NOT_FOR_SMTP = frozenset({80, 110, 143, 443, 993, 995, 8080})
_MAIL = r"(?:^|_)(?:SMTP|E?MAIL|MAILER)_"
_HOST = r"(?:(?:SERVER|RELAY)_?)?(?:(?:SMART)?HOST(?:_?NAME)?|SERVER|RELAY)"
_URL = r"(?:CONNECTION_)?(?:UR[LI]|DSN)"
_ADDRESS = re.compile(
    rf"(?:^|_)SMTP_?(?:{_HOST}|{_URL}|ADDR(?:ESS)?|ENDPOINT)$|(?:^|_)E?MAIL_?{_HOST}$|^(?:E?MAIL|MAILER)_{_URL}$"
)
_DRIVER = rf"{_MAIL}(?:MAILER|DRIVER|BACKEND|TRANSPORT|DELIVERY_METHOD)$"
_OTHER_DRIVER = re.compile(
    r"(?:^|[._])(?:log|logger|array|console|dummy|locmem|file|filebased|test|null|none|sendmail|letter_opener"
    r"|ses|mailgun|postmark|resend|sendgrid)(?:$|[._])",
    re.IGNORECASE,
)
_TLS_AT_ONCE = rf"{_MAIL}(?:\w+_)?(?:SSL|SECURE)(?:_ENABLED?)?$"


def _is_address(client: ClientConfiguration) -> bool:
    """Without a port or an account, Rails' ``MAILER_HOST`` is the host of the links in a mail."""
    if re.search(rf"(?:^|_)MAILER_{_HOST}$", client.variable):
        return bool(client.names(r"(?:^|_)MAILER_(?:PORT|USER|USERNAME)$"))
    return bool(_ADDRESS.search(client.variable))


def _is_unused(client: ClientConfiguration) -> bool:
    has_other_driver = bool(_OTHER_DRIVER.search(client.text(_DRIVER)))
    is_off = client.is_switched_off("SMTP|E?MAILS?|MAILER", client.variable)
    return has_other_driver or is_off or client.port in _NOT_FOR_SMTP


def _needs(client: ClientConfiguration) -> Needs:
    """A usual port decides: in many frameworks, a setting called SSL or TLS means STARTTLS."""
    says_tls = client.scheme in {"smtps", "submissions", "ssl"} or bool(client.flag(_TLS_AT_ONCE))
    says_tls |= client.text(rf"{_MAIL}(?:ENCRYPTION|SCHEME|PROTOCOL)$").lower() in {"ssl", "smtps"}
    begins_with_tls = client.port in _TLS_PORTS or (says_tls and client.port not in _STARTTLS_PORTS)
    if client.tls is not None:
        begins_with_tls = client.tls
    return Needs(
        ports={client.port: TLS_PORT if begins_with_tls else PORT} if client.port else {},
        chosen_port=TLS_PORT if begins_with_tls else _SUBMISSION_PORT,
        may_use_tls=True,
    )


def _address_text(client: ClientConfiguration) -> str:
    if re.search(f"{_URL}$", client.variable):
        login = f"{quote(client.account.user, safe='')}:{quote(client.account.password, safe='')}"
        return f"{'smtps' if client.port == TLS_PORT else 'smtp'}://{login}@{client.host}:{client.port}"
    wants_port = client.variable.endswith("ADDR") and not client.names(rf"{_MAIL}PORT$")
    return f"{client.host}:{client.port}" if wants_port else client.host


CONVENTIONS = Conventions(
    is_address=_is_address,
    schemes="|smtps?|submissions?|tcp|ssl|tls",
    own_schemes=("smtp", "smtps"),
    own_ports=(PORT, TLS_PORT, _SUBMISSION_PORT),
    is_unused=_is_unused,
    about=_MAIL,
    usual_values={
        rf"{_MAIL}(?:MAILER|DRIVER|TRANSPORT|DELIVERY_METHOD)$": "smtp",
        rf"{_MAIL}ENCRYPTION$": "tls",
        rf"{_MAIL}(?:AUTHENTICATION|AUTH_METHOD)$": "plain",
        _TLS_AT_ONCE: "false",
    },
    address_text=_address_text,
    needs=_needs,
    ports=dict.fromkeys(_STARTTLS_PORTS, PORT) | dict.fromkeys(_TLS_PORTS, TLS_PORT),
)
