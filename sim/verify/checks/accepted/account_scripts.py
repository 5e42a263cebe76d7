"""The commands and mounted scripts that create users and databases, and which ones they may create."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass

from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Server, Workload
from sim.servers.discovered.container import Container, Value, text_of
from sim.support.plain import entries

CREATES_ACCOUNTS = re.compile(
    r"CREATE\s+(?:USER|ROLE|DATABASE|SCHEMA)|ALTER\s+(?:USER|ROLE)|createdb|createuser|add_user|change_password",
    re.IGNORECASE,
)
_VARIABLE = re.compile(r"\$[{(]?(\w+)")
# The variable of a shell, of psql (:name) or of format() (%I) that stands for the name.
_COMPUTED_NAME = r"""\s+(?:IF\s+NOT\s+EXISTS\s+)?[\w\\"'`]*(?:\$[{(]?(\w+)|[:%]|\s*\|\|)"""
_AMONG_ARGUMENTS = r"""\s[^\n;|&]*\$[{(]?(\w+)[})"']*[ \t]*(?:$|[\n;|&])"""
_WITH_COMPUTED_NAME = {
    what: re.compile(rf"CREATE\s+(?:{statements}){_COMPUTED_NAME}|(?:{programs}){_AMONG_ARGUMENTS}", re.IGNORECASE)
    for what, statements, programs in (("user", "USER|ROLE", "createuser"), ("database", "DATABASE|SCHEMA", "createdb"))
}


@dataclass(frozen=True, slots=True)
class AccountScript:
    """What one container runs. ``text`` includes the values of the variables that it reads."""

    workload: Workload
    container: Container
    text: str

    def may_create(self, what: str, name: str, server: Server) -> bool:
        """Whether it has that name of a ``user`` or a ``database``, or creates one there whose name sim cannot know."""
        if name in self.text:
            return True
        variables = (found[1] or found[2] for found in _WITH_COMPUTED_NAME[what].finditer(self.text))
        is_unknown = any(self.container.variables.get(variable, Value(None)).text is None for variable in variables)
        return is_unknown and self._runs_against(server)

    def _runs_against(self, server: Server) -> bool:
        if self.workload.id == server.workload.id:
            return True
        settings = " ".join((self.text, *map(text_of, self.container.variables.values())))
        return not {service.id.name for service in server.services}.isdisjoint(re.findall(r"[\w-]+", settings))


def account_scripts(inventory: Inventory) -> Iterator[AccountScript]:
    for workload in inventory.workloads:
        for container in workload.containers:
            # As it is written: a word with a variable whose value is not known has no text.
            command = " ".join(
                map(str, (*entries(container.spec.get("command")), *entries(container.spec.get("args"))))
            )
            scripts = [command, *filter(CREATES_ACCOUNTS.search, map(text_of, container.files.values()))]
            read = [text_of(container.variables.get(name)) for name in _VARIABLE.findall("\n".join(scripts))]
            text = "\n".join((*scripts, *read))
            if CREATES_ACCOUNTS.search(text):
                yield AccountScript(workload, container, text)
