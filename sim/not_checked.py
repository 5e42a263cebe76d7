"""Every reason for which something may stay unchecked in a run that passes. Any other gap makes it UNKNOWN."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class Ground(StrEnum):
    DOES_NOT_APPLY = "does not apply"
    LIMIT = "a limit of sim"


class NotChecked(StrEnum):
    """Reports store these values. ``REASONS`` explains each."""

    LEFT_OUT = "left-out"
    NOTHING_TO_TEST = "nothing-to-test"
    NO_OBJECTIVE = "no-objective"
    AS_DESIGNED = "as-designed"
    REPORTED_ELSEWHERE = "reported-elsewhere"
    NO_API_SERVER = "no-api-server"
    NO_OPERATOR = "no-operator"
    OUTSIDE = "outside"
    PROTOCOL = "protocol"
    NO_ACCESS = "no-access"
    NO_BASELINE = "no-baseline"
    ON_YOUR_CLUSTER = "on-your-cluster"
    OTHER_NODES = "other-nodes"
    NO_FAULT = "no-fault"
    TOO_LONG = "too-long"
    ONE_USER = "one-user"
    MACHINE = "machine"
    EARLIER_RELEASE = "earlier-release"

    # Scenarios of sim run.
    SIMS_STAND_IN = "sims-stand-in"
    NOT_IN_TOPOLOGY = "not-in-topology"
    NO_CONTRADICTION = "no-contradiction"
    STAND_IN_REPLACED = "stand-in-replaced"
    OTHER_ROUTES = "other-routes"
    NOT_ON_BACKEND = "not-on-backend"
    SERVICES_ON_CLUSTER = "services-on-cluster"
    NO_TRIGGER = "no-trigger"


@dataclass(frozen=True, slots=True)
class Reason:
    ground: Ground
    meaning: str


REASONS = {
    NotChecked.LEFT_OUT: Reason(Ground.DOES_NOT_APPLY, "Your own options or settings leave it out."),
    NotChecked.NOTHING_TO_TEST: Reason(Ground.DOES_NOT_APPLY, "The deployment has nothing that this check is about."),
    NotChecked.NO_OBJECTIVE: Reason(Ground.DOES_NOT_APPLY, "It was measured, and no objective says what is enough."),
    NotChecked.AS_DESIGNED: Reason(Ground.DOES_NOT_APPLY, "The manifests ask for that downtime."),
    NotChecked.REPORTED_ELSEWHERE: Reason(
        Ground.DOES_NOT_APPLY,
        "It needs something that failed or did not run, which has its own result. Without such a result it is UNKNOWN.",
    ),
    NotChecked.NO_API_SERVER: Reason(
        Ground.LIMIT,
        "Without an engine and the image of the control plane, no API server can be asked. `--server` demands one.",
    ),
    NotChecked.NO_OPERATOR: Reason(
        Ground.LIMIT, "It needs an operator, a scheduler or a policy engine that sim does not run."
    ),
    NotChecked.OUTSIDE: Reason(Ground.LIMIT, "It needs a host outside the cluster, and sim sends nothing there."),
    NotChecked.PROTOCOL: Reason(
        Ground.LIMIT,
        "sim cannot send or judge such traffic: UDP, gRPC, TLS to a pod, an unknown rewrite, or what a mesh accepts "
        "for a pod.",
    ),
    NotChecked.NO_ACCESS: Reason(
        Ground.LIMIT, "sim cannot write or read this data or these settings: it has no client, login or file for them."
    ),
    NotChecked.NO_BASELINE: Reason(
        Ground.LIMIT,
        "sim knows no request, login or run that works without the fault, so it cannot tell what the fault does.",
    ),
    NotChecked.ON_YOUR_CLUSTER: Reason(
        Ground.LIMIT, "On a cluster or stack of yours, sim does only what you allow and what cannot harm your data."
    ),
    NotChecked.OTHER_NODES: Reason(Ground.LIMIT, "It depends on how your nodes or your storage differ from sim's."),
    NotChecked.NO_FAULT: Reason(
        Ground.LIMIT, "sim could not bring this fault about here, or not at a moment when it would show something."
    ),
    NotChecked.TOO_LONG: Reason(Ground.LIMIT, "It would show only later than sim waits."),
    NotChecked.ONE_USER: Reason(
        Ground.LIMIT,
        "sim's load comes from one user, and the application has turned that user away with a rate limit or a demand "
        "to log in.",
    ),
    NotChecked.MACHINE: Reason(
        Ground.LIMIT,
        "This machine had no CPU left at that very time, and it was only a delay or could only have given a warning.",
    ),
    NotChecked.EARLIER_RELEASE: Reason(Ground.LIMIT, "The report is from a release that recorded no reason."),
    # Scenarios of sim run.
    NotChecked.SIMS_STAND_IN: Reason(
        Ground.LIMIT, "The claim is about a product of the documented platform, for which sim ran other software."
    ),
    NotChecked.NOT_IN_TOPOLOGY: Reason(Ground.DOES_NOT_APPLY, "The topology neither has nor promises what it tests."),
    NotChecked.NO_CONTRADICTION: Reason(Ground.DOES_NOT_APPLY, "The topology is free of the contradiction it shows."),
    NotChecked.STAND_IN_REPLACED: Reason(
        Ground.DOES_NOT_APPLY, "It tests only sim's stand-in for a service that your own program replaces."
    ),
    NotChecked.OTHER_ROUTES: Reason(
        Ground.LIMIT,
        "sim's customers cannot shop through a service of yours with other routes. Its journeys are drilled and "
        "loaded instead.",
    ),
    NotChecked.NOT_ON_BACKEND: Reason(Ground.LIMIT, "sim cannot run it on this backend."),
    NotChecked.SERVICES_ON_CLUSTER: Reason(
        Ground.LIMIT, "It needs the services on a single server, and the environment runs them on a clustered one."
    ),
    NotChecked.NO_TRIGGER: Reason(Ground.LIMIT, "sim has no scenario that triggers this alert."),
}
