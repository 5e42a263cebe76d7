"""How applications name a kind of server whose variables do not follow the pattern of ``DB_HOST`` and ``DB_USER``."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from sim.servers.discovered.managed import Account

_YES, _NO = frozenset({"true", "1", "yes", "on"}), frozenset({"false", "0", "no", "off"})


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class ClientConfiguration:
    """What a container is configured with. Names are in capitals, with one underscore between their words.

    ``variable`` has the address that the fields after it are from. It is empty if none has.
    """

    variables: Mapping[str, str] = field(default_factory=dict)
    command: str = ""
    variable: str = ""
    scheme: str = ""
    host: str = ""
    port: int = 0
    account: Account = field(default_factory=Account)
    tls: bool | None = None
    """As ``supply.servers`` says."""
    spare_password: str = ""
    """For an account that the client lacks."""

    def names(self, pattern: str, near: str = "") -> list[str]:
        """The variables with a value in whose names the pattern occurs. Those that begin like ``near`` come first."""
        found = [name for name, text in self.variables.items() if text and re.search(pattern, name)]
        return sorted(found, key=lambda name: -_shared_words(name, near or self.variable))

    def texts(self, pattern: str, near: str = "") -> list[str]:
        return [self.variables[name] for name in self.names(pattern, near)]

    def text(self, pattern: str, near: str = "") -> str:
        return next(iter(self.texts(pattern, near)), "")

    def flag(self, pattern: str) -> bool | None:
        """None without such a variable that says yes or no."""
        return next((text in _YES for text in map(str.lower, self.texts(pattern)) if text in _YES | _NO), None)

    def is_switched_off(self, feature: str, variable: str) -> bool:
        """Whether a switch of that feature is off: ``BACKUP_S3_ENABLED`` is that of ``BACKUP_S3_BUCKET`` alone."""
        for name, text in self.variables.items():
            switch = re.fullmatch(
                rf"(\w+?_)??(?:(USE|ENABLE|DISABLE)_(?:{feature})|(?:{feature})_(EN|DIS)ABLED?)", name
            )
            if switch and variable.startswith(switch[1] or ""):
                disables = (switch[2] or switch[3]).startswith("DIS")
                if text.lower() in (_YES if disables else _NO):
                    return True
        return False


def _shared_words(first: str, second: str) -> int:
    """Counts the words with which both names begin."""
    pairs = list(zip(first.split("_"), second.split("_"), strict=False))
    return next((count for count, (one, other) in enumerate(pairs) if one != other), len(pairs))


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Needs:
    """What one client needs of its server."""

    ports: Mapping[int, int] = field(default_factory=dict)
    """Those that it dials, each with the server's own that speaks its protocol."""
    chosen_port: int
    """The one that it is given, where sim may choose."""
    hosts: Sequence[str] = ()
    """The further names under which it may look for the server."""
    accounts: Sequence[Account] = ()
    variables: Mapping[str, str] = field(default_factory=dict)
    """For its container."""
    may_use_tls: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Conventions:
    """The patterns are searched in the names of variables, as :class:`ClientConfiguration` has them."""

    is_address: Callable[[ClientConfiguration], bool]
    """Whether its ``variable`` is meant for the address of such a server."""
    schemes: str
    """Matches those of the URLs that such a variable may have."""
    own_schemes: tuple[str, ...] = ()
    """A URL with one of these leads to such a server, wherever it stands."""
    own_ports: tuple[int, ...] = ()
    """A host with one of these is such a server, whatever its variable."""
    implied_host: Callable[[ClientConfiguration], str] = lambda _client: ""
    """Where a client goes that has no address; empty if it uses no such server."""
    is_unused: Callable[[ClientConfiguration], bool]
    """Whether the client has the address only for a feature that is off."""
    about: str
    """The variables that are settings of such a client."""
    user: str = ""
    password: str = ""
    usual_values: Mapping[str, str] = field(default_factory=dict)
    """For the variables whose values are not in the manifests, by their patterns."""
    address_text: Callable[[ClientConfiguration], str]
    """Writes its host and port as its ``variable`` is likely to want them."""
    needs: Callable[[ClientConfiguration], Needs]
    ports: Mapping[int, int]
    """Those that the server always has, each with its own behind it."""
