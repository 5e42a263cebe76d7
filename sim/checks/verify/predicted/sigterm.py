"""A shell as PID 1 neither ends on SIGTERM nor passes it on."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step
from sim.servers.container import Container

IGNORES_SIGTERM = Rule(
    "sigterm-ignored",
    Step.ACCEPTED,
    Severity.WARNING,
    "A container does not stop on SIGTERM",
    "Start the program with exec, so that it is PID 1, and have it shut down on SIGTERM.",
    "Containers stop on SIGTERM",
    "Every stop takes the whole grace period and ends with SIGKILL, so the program never finishes or saves its work.",
)
_SHELL = re.compile(r"(?:.*/)?(?:ba|a|da)?sh")
_RUNS_A_SCRIPT = re.compile(r"-[a-z]*c[a-z]*")
_QUOTED = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*"|\$\([^()]*\)|(?:^|\s)#[^\n]*""")
_PASSES_IT_ON = re.compile(r"\b(?:exec|trap|source|eval)\b|(?:^|[;\n])\s*\.\s")
# Most shells replace themselves with the last command of a script, but not with one of these.
_KEEPS_THE_SHELL = re.compile(r"(?:echo|printf|wait|exit|done)\b.*|.*[^|]\|[^|].*")


def predict_sigterm(inventory: Inventory) -> Iterator[Result]:
    """Only for containers that serve something: a loop in a sidecar delays a stop, but loses nothing."""
    servers = {(each.workload.id, each.container.name) for each in inventory.servers}
    for workload in inventory.workloads:
        if workload.runs_to_completion or workload.spec.get("shareProcessNamespace") or workload.spec.get("hostPID"):
            continue
        for container in (each for each in workload.containers if not each.init):
            serves = container.ports or (workload.id, container.name) in servers
            if serves and not at(container.spec, "lifecycle", "preStop", "exec") and _shell_stays(container):
                yield IGNORES_SIGTERM.failed(
                    workload.id,
                    f"a shell stays PID 1 of container {container.name}, and does not pass SIGTERM on",
                    place=inventory.locate(workload.id, *container.path, "command"),
                    aspect=container.name,
                )


def _shell_stays(container: Container) -> bool:
    """Without a ``command`` the image's entrypoint comes first, which may be an init process."""
    words = [each.text or "" for each in container.words]
    flag = next((number for number, word in enumerate(words[:-1]) if _RUNS_A_SCRIPT.fullmatch(word)), None)
    if not container.spec.get("command") or flag is None or not _SHELL.fullmatch(words[0]):
        return False
    script = re.sub(r"(\\|&&|\|)[ \t]*\n", r"\1 ", _QUOTED.sub(" ", words[flag + 1]))
    commands = [each.strip() for each in re.split(r"[;\n]|&&|\|\||&\s", script) if each.strip()]
    return bool(commands) and not _PASSES_IT_ON.search(script) and bool(_KEEPS_THE_SHELL.fullmatch(commands[-1]))
