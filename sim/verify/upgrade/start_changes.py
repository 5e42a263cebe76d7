"""Finds what a release changes in the commands and scripts that run when a pod starts. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.model import Workload
from sim.servers.discovered.container import text_of
from sim.support.plain import at, entries
from sim.verify.events.upgrade import StartChange

_DELETES = re.compile(
    r"^[^#\n]*?(\brm\s+-\w*[rR].*|\brm\s.*\*.*|\s-delete\b|\bmkfs\b.*"
    r"|(?i:\bdrop\s+(?:database|schema|table)\b.*|\bflush(?:all|db)\b)|\brabbitmqctl\s+(?:force_)?reset)",
    re.MULTILINE,
)


def start_changes(old: Workload, new: Workload) -> tuple[StartChange, ...]:
    """Names each command and script that is new or differs. It quotes none, since one may hold a password."""
    before = dict(_commands_and_scripts(old))
    old_deletions = set(_DELETES.findall("\n".join(before.values())))
    return tuple(
        StartChange(what=what, deletes=not old_deletions.issuperset(_DELETES.findall(text)))
        for what, text in _commands_and_scripts(new)
        if text != before.get(what, "")
    )


def _commands_and_scripts(workload: Workload) -> Iterator[tuple[str, str]]:
    for container in workload.containers:
        of_container = f"of {'init container' if container.init else 'container'} {container.name}"
        hook = " ".join(map(str, entries(at(container.spec, "lifecycle", "postStart", "exec", "command"))))
        yield f"the command {of_container}", container.command_line
        yield f"the postStart hook {of_container}", hook
        for path, file in container.files.items():
            if path in container.command_line or path in hook:
                source = f" ({file.source.kind} {file.source.name})" if file.source else ""
                yield f"{path}{source}", text_of(file)
