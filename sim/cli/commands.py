"""The commands of ``sim`` by group, the daily ones first.

Each is (module, attribute, help). A module loads only when it is called, so that ``sim --help`` imports no drivers.
"""

from __future__ import annotations

GROUPS = {
    "Verify your manifests": {
        "verify": ("sim.cli.verify.command", "verify_manifests", "Validate, deploy and failure-test your manifests."),
        "audit": ("sim.cli.audit", "audit", "Find errors in Kubernetes manifests without deploying them."),
        "diff": ("sim.cli.diff", "diff", "Diff manifests: objects, connections, permissions."),
    },
    "Work with a stack: your manifests, or the documented platform": {
        "up": ("sim.cli.stack.up", "up", "Start your manifests, or the documented servers."),
        "down": ("sim.cli.stack.stacks", "down", "Remove a stack: containers, network, volumes, credentials."),
        "status": ("sim.cli.stack.status", "status", "Show each server's state, ports and fidelity."),
        "ls": ("sim.cli.stack.stacks", "list_stacks", "List the stacks that are up."),
        "env": ("sim.cli.stack.env", "env", "Print the environment variables for connecting to a stack."),
        "logs": ("sim.cli.stack.logs", "logs", "Print or follow the logs of one or more servers."),
        "shell": ("sim.cli.stack.shell", "shell", "Open mysql, psql, mongosh, redis-cli or a shell in a pod."),
        "dashboard": ("sim.cli.dashboard.command", "dashboard", "Open a live web dashboard for a stack."),
        "dev": ("sim.cli.stack.dev", "dev", "Run a service from your source instead of its pods."),
        "restart": ("sim.cli.stack.restart", "restart", "Restart servers or services, and wait until they are ready."),
        "reset": ("sim.cli.stack.reset", "reset", "Reset a stack to its state after start-up, in seconds."),
        "snapshot": ("sim.cli.data.snapshot", "snapshot", "Save a stack with its data to a file, or restore one."),
        "fault": ("sim.cli.stack.fault", "fault", "Inject faults into a running stack, and heal them."),
        "drill": ("sim.cli.runs.drill", "drill", "Run one failover drill live, or an on-call exercise."),
        "load": ("sim.cli.performance.load", "load", "Send load at a steady rate, and summarise the results."),
    },
    "For both, from files alone": {
        "judge": ("sim.cli.runs.judge", "judge", "Re-evaluate a finished run from its files alone."),
        "policy": ("sim.cli.policy", "policy", "Show what NetworkPolicies allow, from manifests alone."),
        "init": ("sim.cli.init", "init", "Write an example, or a first topology from your files."),
    },
    "Only with the documented platform (sim docs platform)": {
        "run": ("sim.cli.runs.run", "run", "Run scenarios, evaluate the results, write a report."),
        "list": ("sim.cli.runs.listing", "list_scenarios", "List scenarios and the section that each tests."),
        "checklist": ("sim.cli.runs.checklist", "checklist", "Fill in the go-live checklists from runs and manifests."),
        "seed": ("sim.cli.stack.seed", "seed", "Fill a running platform with realistic shop data."),
        "trace": ("sim.cli.stack.trace", "trace", "Show a request's trace through all services."),
        "alerts": ("sim.cli.stack.alerts", "alerts", "Show firing alerts and the notifications that were sent."),
        "backup": ("sim.cli.data.backup", "backup", "Back up a stack's databases, and list the backups."),
        "restore": ("sim.cli.data.restore", "restore", "Restore databases from a backup, or to a point in time."),
        "compare": (
            "sim.cli.performance.compare",
            "compare_runs",
            "Compare two builds; report changes that exceed the noise.",
        ),
        "capacity": (
            "sim.cli.performance.capacity",
            "capacity",
            "Predict the pods that a load needs, and what saturates first.",
        ),
        "render": ("sim.cli.render", "render", "Render the platform as Kustomize, Compose and more."),
    },
    "This machine": {
        "doctor": ("sim.cli.doctor", "doctor", "Check that this machine can run a stack; say what to do if not."),
        "images": ("sim.cli.images", "images", "List, get, lock, export and import the servers' images."),
        "cluster": ("sim.cli.cluster", "cluster", "Run a local Kubernetes cluster."),
        "sweep": ("sim.cli.stack.stacks", "sweep", "Remove what killed sim processes left behind."),
        "docs": ("sim.cli.docs", "docs", "Print a page of the manual, or explain a rule."),
    },
}
COMMANDS = {name: row for group in GROUPS.values() for name, row in group.items()}

WITH_OWN_MANIFESTS = {
    "alerts": "sim status, for the address of your own Prometheus",
    "backup": "sim snapshot save FILE; or sim env DATABASE, for mysqldump or pg_dump",
    "policy": "sim verify PATH --steps 4",
    "restore": "sim shell DATABASE < dump.sql",
    "run": "sim drill, or sim verify PATH",
    "seed": "sim shell DATABASE < data.sql",
    "trace": "sim logs --grep ID",
}
"""The nearest alternative to each command that needs the documented platform."""
