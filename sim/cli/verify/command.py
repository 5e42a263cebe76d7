"""``sim verify``: the user's own manifests, audited, compared with the topology, started and drilled."""

from __future__ import annotations

from typing import Any

import click

from sim.cli.garbage import collect_garbage_rarely
from sim.cli.grouped_help import GroupedHelp
from sim.cli.verify.options import VerifyOptions, verify_options


@click.command(
    "verify",
    cls=GroupedHelp,
    groups={
        "Input": "--values --set --release --namespace --unit --topology --no-topology --env",
        "Images": "--build --pull --image --server-versions",
        "Steps": (
            "--steps --skip --server --part --drills --workload --complete --minutes --url --locustfile --workers"
            " --seed"
        ),
        "Verdict": "--fix --against --since --accepted --strict",
        "Local cluster": "--keep --reuse --stack --yes --jobs --shard",
        "Your cluster": (
            "--context --dry-run --print-role --disposable --deploy --storage-class --time-limit --error-limit"
            " --probe-image --probe-user"
        ),
        "Output": "--all --json --report --junit --sarif --markdown",
    },
    common="--steps --build --pull --image --values --drills --fix --against --keep --all",
)
@verify_options
def verify_manifests(**arguments: Any) -> int:
    """Verify your own manifests: a deployment of sim.toml, kustomizations, Helm charts, files, or with - a pipe.

    A folder is searched for units, such as overlays and charts, and sim drafts their lines for sim.toml.

    \b
    1 accepted    the audit's rules, and a dry run on a real API server
    2 documented  the differences from the topology
    3 starts      workloads become Ready, on a local cluster or with --context
    4 isolated    connections, measured against the NetworkPolicies
    5 survives    drills: no acknowledged write is lost when pods fail
    6 fast        the servers' write rates; HTTP load, raised until it overloads

    Without an argument, sim verifies the default deployment: see 'sim docs deployments'.
    Steps 1 and 2 take seconds: --steps 1,2. Exit code 1 means an error or a critical finding; with --against, that
    something got worse. See 'sim docs verify'; 'sim docs RULE' explains a finding.
    """  # noqa: D301 - the control character makes click keep the line breaks below it
    collect_garbage_rarely()
    from sim.cli.verify.run import run_verify  # noqa: PLC0415 - --help needs none of it

    return run_verify(VerifyOptions(**arguments))
