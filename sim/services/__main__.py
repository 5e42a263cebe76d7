"""``python -m sim.services [NAME]``: runs one service, or the gateway, as a process.

Without a name it runs the service in ``SERVICE_NAME``, so that the image starts with its default command, as a real one
must.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from importlib import import_module
from typing import TYPE_CHECKING

from sim.services.catalogue import SERVICE_MODULES
from sim.services.contract.message import GATEWAY
from sim.services.framework.context import deployment_of
from sim.services.framework.settings import Reader, SettingsInvalid

if TYPE_CHECKING:
    from sim.services.framework.service import Service

_USAGE = 2


def main(arguments: list[str]) -> int:
    """Returns the exit code. Only the chosen service is imported."""
    name = ""
    if len(arguments) <= 1:
        name = arguments[0] if arguments else os.environ.get("SERVICE_NAME", "")
    if name == GATEWAY:
        return int(import_module("sim.services.gateway.run").main() or 0)
    try:
        keys = deployed_keys(os.environ)
    except SettingsInvalid as error:
        sys.stderr.write(f"{error}\n")
        return _USAGE
    if name not in keys:
        known = "\n  ".join([GATEWAY, *keys])
        what = f"There is no service {name!r}." if name else "Which service?"
        sys.stderr.write(f"{what}\nUsage: python -m sim.services [NAME]\nNAME is one of\n  {known}\n")
        return _USAGE
    from sim.services.framework.run import run  # noqa: PLC0415 - the gateway does not need it

    return run(name, service_of(keys[name], os.environ), os.environ)


def deployed_keys(environment: Mapping[str, str]) -> Mapping[str, str]:
    """Deployment name → service key, from ``SERVICES`` or else from the catalogue. Raises SettingsInvalid."""
    reader = Reader(environment)
    services = reader.pairs("SERVICES") if environment.get("SERVICES") else {}
    reader.finish()
    return {deployment_of(key, services): key for key in services or SERVICE_MODULES}


def service_of(key: str, environment: Mapping[str, str]) -> Service:
    """The stand-in for that service: its own package, or else the generic one."""
    if key in SERVICE_MODULES:
        found: Service = import_module(f"{SERVICE_MODULES[key]}.service").SERVICE
        return found
    plain: Service = import_module("sim.services.plain.service").service(key, environment)
    return plain


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
