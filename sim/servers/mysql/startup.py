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


# Flags that are not in the topology, and do not conflict with it: they reduce the memory of eleven servers. Durability
# settings keep their safe defaults.
RIG_FLAGS = (
    "--innodb-buffer-pool-size=64M",
    "--performance-schema=OFF",
    "--mysqlx=OFF",
    "--secure-file-priv=NULL",
    # The documented image sets it, too. Without it each login waits for a reverse DNS lookup of the client's address.
    "--skip-name-resolve",
    # Native asynchronous I/O uses a host-wide limit (fs.aio-max-nr), which the databases of two stacks exhaust.
    "--innodb-use-native-aio=OFF",
)
# MariaDB aborts on the first flag and reads NULL in the second as a directory name.
_MYSQL_ONLY = ("--mysqlx", "--secure-file-priv")


def server_flags(image: ResolvedImage, args: tuple[str, ...]) -> tuple[str, ...]:
    """The flags that, with the image, determine a new data directory's content: part of the golden snapshot's key."""
    kept, _ = documented_flags(image, args)
    if image.software == "mysql":
        return (*kept, *RIG_FLAGS)
    return (*kept, *(flag for flag in RIG_FLAGS if not flag.startswith(_MYSQL_ONLY)))
