"""How a pipeline calls Helm: its major version, and the flags that change what an installation does."""

from __future__ import annotations

import re
from dataclasses import dataclass

from sim.support.settings.toml_lines import KeyPath, closest

LATEST_HELM = 4
_WAIT, _FORCE_REPLACE, _CLIENT_SIDE = "--wait", "--force-replace", "--server-side=false"
NO_HOOKS, TIMEOUT, _FORCE_CONFLICTS = "--no-hooks", "--timeout", "--force-conflicts"
_OF_APPLYING = ("--take-ownership", _FORCE_REPLACE, _FORCE_CONFLICTS, _CLIENT_SIDE)
_OF_BOTH = (_WAIT, "--wait-for-jobs", NO_HOOKS, "--skip-crds", *_OF_APPLYING)
_OF_AN_UPGRADE = ("--reuse-values", "--reset-values", "--reset-then-reuse-values")
_SAME_AS = {"--force": _FORCE_REPLACE, "--atomic": _WAIT, "--rollback-on-failure": _WAIT}
"""sim reads the logs of a release that has failed, and only then rolls it back itself."""
_FLAG_NAME = re.compile(r"--[\w-]+|-\w")
_WITH_A_TIME = re.compile(rf"{TIMEOUT}[= ]\w+")
_WITHOUT_EFFECT = re.compile(
    r"-i|--(install|create-namespace|cleanup-on-fail|debug|dependency-update|server-side=true|history-max[= ]\d+)"
)
"""What these do is done anyway, or concerns only what is left after the rehearsal."""


@dataclass(frozen=True, slots=True)
class HelmUse:
    """``flags`` have the spelling of Helm 4, which also stands in for Helm 3."""

    version: int = LATEST_HELM
    flags: tuple[str, ...] = ()

    @property
    def applies_on_server(self) -> bool:
        return self.version == LATEST_HELM and {_CLIENT_SIDE, _FORCE_REPLACE}.isdisjoint(self.flags)

    @property
    def waits(self) -> bool:
        """Whether Helm goes on only when the workloads are Ready."""
        return _WAIT in self.flags

    @property
    def runs_hooks(self) -> bool:
        return NO_HOOKS not in self.flags

    def flags_for(self, command: str) -> list[str]:
        """Those for ``install``, ``upgrade`` or ``rollback``."""
        of_a_rollback = (NO_HOOKS, _FORCE_REPLACE, _FORCE_CONFLICTS)
        accepted = {"install": _OF_BOTH, "upgrade": _OF_BOTH + _OF_AN_UPGRADE, "rollback": of_a_rollback}
        flags = [flag for flag in self.flags if flag in accepted[command] and flag != _CLIENT_SIDE]
        if self.applies_on_server:
            return [*flags, "--server-side=true"]
        return [*(flag for flag in flags if flag != _FORCE_CONFLICTS), _CLIENT_SIDE]


def helm_flags(given: list[str], where: KeyPath) -> tuple[str, ...]:
    """Raises BadInput for any other flag: it could name another cluster, or run a program."""
    flags = []
    for written in given:
        flag = _SAME_AS.get(written, written)
        if _WITH_A_TIME.fullmatch(flag):
            flags.append(TIMEOUT)
        elif flag in {*_OF_BOTH, *_OF_AN_UPGRADE}:
            flags.append(flag)
        elif not _WITHOUT_EFFECT.fullmatch(flag):
            named = _FLAG_NAME.match(flag)  # its value may be a password, also as an entry of its own
            name = named[0] if named else "an entry without a flag"
            known = sorted({*_OF_BOTH, *_OF_AN_UPGRADE, *_SAME_AS, "--timeout=5m"})
            raise where.error(f"has {name}, which sim does not give to Helm", closest(name, known) or ", ".join(known))
    return tuple(dict.fromkeys(flags))
