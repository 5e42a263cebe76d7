"""Step 1's rule about Jobs that complete whatever their commands do."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step

CANNOT_FAIL = Rule(
    "job-cannot-fail",
    Step.ACCEPTED,
    Severity.WARNING,
    "A Job completes even if its commands fail",
    finds="A Job's shell script has no `set -e` and ends with `echo`, so its exit code is always 0.",
    reason="A failed migration or setup step shows as Complete. It is not retried, and the application starts "
    "without its schema or buckets.",
    mend="Begin the script with 'set -e', so that a failure is retried and seen.",
)
_SHELL = re.compile(r"(?:.*/)?(?:ba|a|da)?sh")
_HANDLES_FAILURE = re.compile(r"\bset\s+(?:-\w+\s+)*-\w*e|errexit|\bexit\b|\bexec\b|\btrap\b|\buntil\b|\bwhile\b")
_ECHO = re.compile(r"echo\b[^|&>$`]*")


def job_results(inventory: Inventory) -> Iterator[Result]:
    """A shell's exit code is that of its last command, and ``echo`` always succeeds."""
    for workload in (each for each in inventory.workloads if each.runs_to_completion):
        for container in workload.containers:
            shell, flag, script, *_ = (*(word.text or "" for word in container.words), "", "", "")
            if not (_SHELL.fullmatch(shell) and flag == "-c") or _HANDLES_FAILURE.search(script):
                continue
            joined = re.sub(r"(\\|&&|\|)[ \t]*\n", r"\1 ", script)
            commands = [each.strip() for each in re.split(r"[;\n]", joined) if each.strip()[:1] not in {"", "#"}]
            if commands and _ECHO.fullmatch(commands[-1]) and not all(map(_ECHO.fullmatch, commands)):
                key = "args" if "args" in container.spec else "command"
                yield CANNOT_FAIL.failed(
                    workload.id,
                    "its script goes on after a failed command, and ends with echo",
                    place=inventory.locate(workload.id, *container.path, key),
                    aspect=container.name,
                )
