"""Mailpit in place of a provider's mail server. It accepts any login, keeps the mails, and relays none.

Only sim's own image is recognised: a mail catcher in the manifests stays an application like any other.
"""

from __future__ import annotations

from functools import partial

from sim.servers.discovered.managed import CERTIFICATE_FILE, KEY_FILE, Account, Managed, Order, Setup, first_lacking
from sim.servers.discovered.store import DataDirectory, Durability, Store
from sim.servers.smtp.conventions import CONVENTIONS, PORT, TLS_PORT, WEB_PORT

_IMAGE = "supplied-mailpit"
_DATA_PATH = "/data"
_LACKING = {r"(?:auth\w*|mechanisms?)=(?:x?oauth|cram|ntlm|gssapi)": "logins other than PLAIN and LOGIN"}


def _setup(_order: Order) -> Setup:
    variables = {
        "MP_DATABASE": f"{_DATA_PATH}/mailpit.db",
        "MP_SMTP_BIND_ADDR": f"0.0.0.0:{PORT}",
        "MP_UI_BIND_ADDR": f"0.0.0.0:{WEB_PORT}",
        "MP_SMTP_TLS_CERT": CERTIFICATE_FILE,
        "MP_SMTP_TLS_KEY": KEY_FILE,
        "MP_SMTP_AUTH_ACCEPT_ANY": "true",
        "MP_SMTP_AUTH_ALLOW_INSECURE": "true",
        "MP_SMTP_DISABLE_RDNS": "true",
        "MP_DISABLE_VERSION_CHECK": "true",
    }
    return Setup(variables, web_port=WEB_PORT)


STORE = Store(
    name="smtp",
    title="the mail server",
    images=(_IMAGE,),
    port=PORT,
    other_ports=(WEB_PORT,),
    data_directory=lambda _container: DataDirectory(_DATA_PATH),
    durability=lambda _container, _pod: Durability(is_cache=True),  # a mail that is lost is no finding
    is_only_supplied=True,
    conventions=CONVENTIONS,
    managed=Managed(
        software="Mailpit",
        scheme="smtp",
        proxied_tls_port=TLS_PORT,
        url_variable="SMTP_URL",
        defaults=Account(),
        image=f"sim/{_IMAGE}",
        version="1.30",
        data_path=_DATA_PATH,
        setup=_setup,
        lacks=partial(first_lacking, _LACKING),
    ),
)
