"""A shell as PID 1 neither ends on SIGTERM nor passes it on."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.containers import at
from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step
from sim.servers.container import Container, text_of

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
    mend="Start the application with exec, so that it is PID 1, and have it shut down on SIGTERM.",
)
_SHELL = re.compile(r"(?:.*/)?(?:ba|a|da)?sh")
_RUNS_A_SCRIPT = re.compile(r"-[a-z]*c[a-z]*")
_SHEBANG = re.compile(r"#![ \t]*\S*/(?:env[ \t]+)?(?:ba|a|da)?sh\b")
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
    if not container.spec.get("command") or not words:
        return False
    if not _SHELL.fullmatch(words[0]):
        return _file_stays(container, words[0], needs_shebang=True)
    at_script = next((n for n, word in enumerate(words) if n and not word.startswith("-") and word != "pipefail"), 0)
    if not any(map(_RUNS_A_SCRIPT.fullmatch, words[1:at_script])):
        return _file_stays(container, words[at_script], needs_shebang=False)
    if _file_stays(container, words[at_script].strip(), needs_shebang=True):
        return True
    script = re.sub(r"(\\|&&|\|)[ \t]*\n", r"\1 ", _QUOTED.sub(" ", words[at_script]))
    commands = [each.strip() for each in re.split(r"[;\n]|&&|\|\||&\s", script) if each.strip()]
    return bool(commands) and not _PASSES_IT_ON.search(script) and bool(_KEEPS_THE_SHELL.fullmatch(commands[-1]))


def _file_stays(container: Container, path: str, *, needs_shebang: bool) -> bool:
    """No shell replaces itself with the last command of a file."""
    script = text_of(container.files.get(path))
    is_script = _SHEBANG.match(script) if needs_shebang else script
    return bool(is_script) and not _PASSES_IT_ON.search(re.sub(r"(?m)^[ \t]*#.*", "", script))
