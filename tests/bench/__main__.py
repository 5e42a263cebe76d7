"""The comparisons, each alone or all in turn; every table is kept in ``reports/``."""

from __future__ import annotations

import argparse
import shlex
import sys
from pathlib import Path

from sim.engine.connection import connect
from tests.bench import (
    backing_up,
    between_tests,
    compare,
    drivers,
    gateway,
    ingress,
    judging,
    ledgers,
    load,
    network,
    own_service,
    own_tests,
    policies,
    protocols,
    release,
    resets,
    restoring,
    services,
    short_commands,
    start_up,
    tracing,
)
from tests.bench.manifests import (
    application_load,
    auditing,
    blank,
    causes,
    checkpoints,
    copies,
    drilling,
    further_attempt,
    own_manifests,
    redaction,
    repositories,
    target,
    watch,
)
from tests.bench.mistakes import command as mistakes

_KINDS = ("initialising", "golden")
_SHORT_COMMANDS = (short_commands.WITHOUT_A_STACK, short_commands.ON_A_STACK)
_WITHOUT_ENGINE = {
    "audit": auditing.measure,
    "causes": causes.measure,
    "redaction": redaction.measure,
    "repositories": repositories.measure,
    "policies": policies.measure,
    "load": load.measure,
    "judging": judging.measure,
    "protocols": protocols.measure,
}
_ON_A_STACK = {
    "drills": drilling.measure,
    "mongodb": drilling.measure_mongodb,
    "repeat": drilling.measure_repeat,
    "journey": drilling.measure_journey,
    "further-attempt": further_attempt.measure,
    "gateway": gateway.measure,
    "services": services.measure,
    "drivers": drivers.measure,
    "ledgers": ledgers.measure,
    "network": network.measure,
    "compare": compare.measure,
    "reset": resets.measure,
    "backup": backing_up.measure,
    "restore": restoring.measure,
    "tracing": tracing.measure,
    "ingress": ingress.measure,
    "own-service": own_service.measure,
    "own-tests": own_tests.measure,
    "between-tests": between_tests.measure,
    "application-load": application_load.measure,
    "checkpoints": checkpoints.measure,
    "watch": watch.measure,
    "copies": copies.measure,
    "up": own_manifests.measure,
    "target": target.measure,
}


def _against(options: argparse.Namespace) -> None:
    if options.work == "blank":
        blank.measure(options.against, options.reports)
        return
    if options.work in _SHORT_COMMANDS:
        short_commands.measure(options.against, options.work, options.pairs, options.reports)
        return
    folder, arguments, *patch = options.tree or ("", "")
    tree = release.Tree(Path(folder), shlex.split(arguments), *map(Path, patch)) if options.tree else None
    release.measure(options.against, options.work, tree, options.pairs, options.reports)


def _parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pairs", type=int, default=3, help="repetitions of each side")
    parser.add_argument("--reports", type=Path, default=Path("reports"))
    alone = parser.add_mutually_exclusive_group()
    alone.add_argument(
        "--only", choices=(*_KINDS, *_WITHOUT_ENGINE, *_ON_A_STACK, "mistakes"), help="one comparison alone"
    )
    alone.add_argument(
        "--against", nargs="?", const=release.RELEASED, metavar="COMMIT", help="only compare with an earlier commit"
    )
    parser.add_argument(
        "--work",
        choices=(*release.TARGETS, "blank", *_SHORT_COMMANDS),
        default="main-job",
        help="what --against compares",
    )
    parser.add_argument("--tree", nargs="+", help="FOLDER ARGUMENTS [PATCH], for --work verify or applications")
    own_options = mistakes.add_options(parser)
    options = parser.parse_args()
    given = [option for option in own_options if getattr(options, option.dest) != option.default]
    if given and options.only != "mistakes":
        parser.error(f"{given[0].option_strings[0]} goes with --only mistakes")
    if len(options.tree or ()) not in ({2, 3} if options.work in {"verify", "applications"} else {0}):
        parser.error("--tree FOLDER ARGUMENTS [PATCH] and --work verify or applications go together")
    if options.against and not release.is_commit(options.against):
        parser.error(f"this clone has no commit {options.against}; a shallow one needs git fetch --unshallow")
    return options


def main() -> None:
    options = _parse_options()
    if options.only == "mistakes":
        sys.exit(mistakes.run(options))
    if options.against:
        _against(options)
        return
    for name, compare_alone in _WITHOUT_ENGINE.items():
        if options.only in {None, name}:
            compare_alone(options.pairs, options.reports)
    if options.only in _WITHOUT_ENGINE:
        return
    client = connect()
    if options.only not in _ON_A_STACK:
        kinds = tuple(kind for kind in _KINDS if options.only in {None, kind})
        start_up.measure(client, kinds, options.pairs, options.reports)
    for name, measure in _ON_A_STACK.items():
        if options.only in {None, name}:
            measure(client, options.pairs, options.reports)


if __name__ == "__main__":
    main()
