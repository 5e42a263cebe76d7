"""A shell as PID 1 neither ends on SIGTERM nor passes it on."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.manifests.discover.model import Workload
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container, text_of

IGNORES_SIGTERM = Rule(
    "sigterm-ignored",
    Step.ACCEPTED,
    Severity.WARNING,
    "A container does not stop on SIGTERM",
    promise="Containers stop on SIGTERM",
    finds="Step 1 warns if a shell stays PID 1 of a container and does not forward signals. Step 5 reports a "
    "container that was killed at the end of its grace period.",
    reason="Every stop takes the whole `terminationGracePeriodSeconds` and ends with SIGKILL, so the application "
    "never finishes or saves its work.",
    fix="Start the application with exec, so that it is PID 1, and have it shut down on SIGTERM.",
)
_SHELL = re.compile(r"(?:.*/)?(?:ba|a|da)?sh")
_RUNS_A_SCRIPT = re.compile(r"-[a-z]*c[a-z]*")
_SHEBANG = re.compile(r"#![ \t]*\S*/(?:env[ \t]+)?(?:ba|a|da)?sh\b")
_QUOTED = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*"|\$\([^()]*\)|(?:^|\s)#[^\n]*""")
_PASSES_IT_ON = re.compile(r"\b(?:exec|trap|source|eval)\b|(?:^|[;\n])\s*\.\s")
# Most shells replace themselves with the last command of a script, but not with one of these.
_KEEPS_THE_SHELL = re.compile(r"(?:echo|printf|wait|exit|done)\b.*|.*[^|]\|[^|].*")


def predict_sigterm(inventory: Inventory) -> Iterator[Result]:
    """Finds containers whose PID 1 is a shell.

    Only those that serve something count: a loop in a sidecar delays a stop, but loses nothing.
    """
    servers = {(server.workload.id, server.container.name) for server in inventory.servers}
    for workload, container in _containers_with_own_pid_1(inventory):
        serves = container.ports or (workload.id, container.name) in servers
        if serves and not at(container.spec, "lifecycle", "preStop", "exec") and _shell_stays(container):
            yield IGNORES_SIGTERM.failed(
                workload.id,
                f"a shell stays PID 1 of container {container.name}, and does not pass SIGTERM on",
                place=inventory.locate(workload.id, *container.path, "command"),
                aspect=container.name,
            )


def _containers_with_own_pid_1(inventory: Inventory) -> Iterator[tuple[Workload, Container]]:
    """The containers that keep running, and have a PID namespace of their own."""
    for workload in inventory.workloads:
        shares_pids = workload.spec.get("shareProcessNamespace") or workload.spec.get("hostPID")
        if not workload.runs_to_completion and not shares_pids:
            yield from ((workload, container) for container in workload.containers if not container.init)


def _shell_stays(container: Container) -> bool:
    """Whether a shell stays PID 1. Without a ``command`` the image's entrypoint is, which may be an init process."""
    words = [text_of(word) for word in container.words]
    if not container.spec.get("command") or not words:
        return False
    if not _SHELL.fullmatch(words[0]):
        return _file_keeps_shell(container, words[0], needs_shebang=True)
    position = _first_operand(words)
    options, operand = words[1:position], words[position]
    if not any(map(_RUNS_A_SCRIPT.fullmatch, options)):
        return _file_keeps_shell(container, operand, needs_shebang=False)
    return _file_keeps_shell(container, operand.strip(), needs_shebang=True) or _script_keeps_shell(operand)


def _first_operand(words: Sequence[str]) -> int:
    """The position of the first word after a shell's options; 0 if there is none."""
    for position, word in enumerate(words[1:], start=1):
        if not word.startswith("-") and word != "pipefail":
            return position
    return 0


def _script_keeps_shell(script: str) -> bool:
    code = re.sub(r"(\\|&&|\|)[ \t]*\n", r"\1 ", _QUOTED.sub(" ", script))
    commands = [command.strip() for command in re.split(r"[;\n]|&&|\|\||&\s", code) if command.strip()]
    return bool(commands) and not _PASSES_IT_ON.search(code) and bool(_KEEPS_THE_SHELL.fullmatch(commands[-1]))


def _file_keeps_shell(container: Container, path: str, *, needs_shebang: bool) -> bool:
    """Whether it is a mounted script that passes no signal on. No shell replaces itself with a file's last command."""
    script = text_of(container.files.get(path))
    is_script = _SHEBANG.match(script) if needs_shebang else script
    return bool(is_script) and not _PASSES_IT_ON.search(re.sub(r"(?m)^[ \t]*#.*", "", script))
