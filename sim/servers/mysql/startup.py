"""Where MySQL keeps its data, and which flags each version accepts."""

from __future__ import annotations

from sim.topology.resolved_image import ResolvedImage

DATA_PATH = "/var/lib/mysql"
"""The data directory of the MySQL images, also of the locally built one with an initialised database."""
_NATIVE_PASSWORD_PLUGIN_GONE = (8, 4)
AUTHENTICATION_FLAG = "--default-authentication-plugin"


def documented_flags(image: ResolvedImage, args: tuple[str, ...]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """(kept, dropped): mysqld would abort on a flag that its version no longer supports (contradiction C2)."""
    if image.software != "mysql" or image.version_tuple < _NATIVE_PASSWORD_PLUGIN_GONE:
        return args, ()
    dropped = tuple(arg for arg in args if arg.startswith(AUTHENTICATION_FLAG))
    return tuple(arg for arg in args if arg not in dropped), dropped
