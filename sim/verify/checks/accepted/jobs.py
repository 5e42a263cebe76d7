"""Step 1's rule about Jobs that complete whatever their commands do."""

from __future__ import annotations

import re
from collections.abc import Iterator

from sim.manifests.discover.inventory import Inventory
from sim.result import Result, Rule, Severity, Step
from sim.servers.discovered.container import Container, text_of

CANNOT_FAIL = Rule(
    "job-cannot-fail",
    Step.ACCEPTED,
    Severity.WARNING,
    "A Job completes even if its commands fail",
    finds="A Job's shell script has no `set -e` and ends with `echo`, so its exit code is always 0.",
    reason="A failed migration or setup step shows as Complete. It is not retried, and the application starts "
    "without its schema or buckets.",
    fix="Begin the script with 'set -e', so that a failure is retried and seen.",
)
_SHELL = re.compile(r"(?:.*/)?(?:ba|a|da)?sh")
_HANDLES_FAILURE = re.compile(r"\bset\s+(?:-\w+\s+)*-\w*e|errexit|\bexit\b|\bexec\b|\btrap\b|\buntil\b|\bwhile\b")
_ECHO = re.compile(r"echo\b[^|&>$`]*")


def job_results(inventory: Inventory) -> Iterator[Result]:
    """Finds the containers of Jobs whose script always exits with 0."""
    jobs = (workload for workload in inventory.workloads if workload.runs_to_completion)
    for job in jobs:
        for container in job.containers:
            if _hides_failures(_script_of(container)):
                key = "args" if "args" in container.spec else "command"
                yield CANNOT_FAIL.failed(
                    job.id,
                    "its script goes on after a failed command, and ends with echo",
                    place=inventory.locate(job.id, *container.path, key),
                    aspect=container.name,
                )


def _script_of(container: Container) -> str:
    """What it runs with ``sh -c``; empty if it runs something else."""
    match [text_of(word) for word in container.words]:
        case [shell, "-c", script, *_] if _SHELL.fullmatch(shell):
            return script
        case _:
            return ""


def _hides_failures(script: str) -> bool:
    """Whether it does some work and then ends with ``echo``, whose exit code, always 0, becomes the shell's."""
    if _HANDLES_FAILURE.search(script):
        return False
    joined = re.sub(r"(\\|&&|\|)[ \t]*\n", r"\1 ", script)
    lines = (line.strip() for line in re.split(r"[;\n]", joined))
    is_echo = [bool(_ECHO.fullmatch(line)) for line in lines if line and not line.startswith("#")]
    return bool(is_echo) and is_echo[-1] and not all(is_echo)
