"""The rules for symptoms that nothing explains, and for the routes that must work."""

from __future__ import annotations

from sim.result import Rule, Severity, Step
from sim.verify.checks import rule_names

EXPLAINED = Rule(
    "symptoms-explained",
    Step.SURVIVES,
    Severity.WARNING,
    "The account of symptoms",
    promise="Everything bad that sim saw is explained or reported",
    finds="sim watches every pod in the manifests' namespaces for the whole run. It gives each exit, loss of "
    "readiness, failed pod or Job, Warning event, and failed request or write to a finding, a fault, a normal start, "
    "a change of its own, or contention. This result has the counts. What is left is a finding of another rule.",
    reason="A PASS must mean that nothing went wrong, and not only that no rule fired.",
    fix="To see each symptom, search the report's history.jsonl for the operation symptom.",
    can_fail=False,
)
CRASHES = Rule(
    "container-crashes",
    Step.SURVIVES,
    Severity.ERROR,
    "A container crashes after it has started",
    finds="A container exits with an error or is OOMKilled, and no fault explains it. An OOM kill while a dependency "
    "is down is a warning. So is an exit with code 0 that costs requests or keeps following the start; "
    "otherwise that is a note.",
    reason="Each crash cuts off its requests and jobs, and the kubelet waits longer before each restart.",
    fix="Correct the setting or the code behind the quoted log; with --keep, kubectl logs --previous has all of it.",
)
PROBE_FAILS = Rule(
    "probe-fails",
    Step.SURVIVES,
    Severity.WARNING,
    "A probe fails without a fault",
    finds="A pod that was Ready loses its readiness, is restarted by a probe, or fails a probe three times, and no "
    "fault explains it. It is an error if the pod stays unready, or is restarted for a wrong, not a late, answer.",
    reason="The pod leaves its Service or restarts, most often under load, when the others can least take over.",
    fix="Correct the probe's port, path or command, or what makes it fail in the quoted log.",
)
POD_FAILS = Rule(
    "pod-fails",
    Step.SURVIVES,
    Severity.ERROR,
    "A pod or Job fails, or never starts",
    finds="A pod is evicted or does not start, or a pod or Job that an application has created fails. It is a warning "
    "while a Job still retries, or if other pods like it complete. An image that cannot be pulled is UNKNOWN.",
    reason="The workloads look healthy, while the work that they hand to such pods is never done.",
    fix="Give that pod what the quoted event or log misses, in its own namespace, or correct the template for it.",
)
WARNING_PERSISTS = Rule(
    "warning-persists",
    Step.SURVIVES,
    Severity.WARNING,
    "Kubernetes keeps warning about an object",
    finds="A Warning event recurs for at least 15 s and into the run's last two minutes, and no fault explains it.",
    reason="A controller is retrying something that does not work, such as a volume's update or a PVC's provisioning.",
    fix="Correct the field or add the object that the quoted event names.",
)
REQUESTS_FAIL = Rule(
    "requests-fail",
    Step.SURVIVES,
    Severity.ERROR,
    "Requests fail without a fault",
    finds="Requests or writes fail while nothing is disrupted, or a path that sim has guessed keeps answering with a "
    "server error. It is a warning if the failures pass.",
    reason="The pods are Ready, so the rollout succeeds, and users get the errors.",
    fix="Correct the setting or the code behind the quoted log; --keep lets you repeat the request.",
)
URL_FAILS = Rule(
    "url-fails",
    Step.SURVIVES,
    Severity.ERROR,
    "A URL under urls does not work",
    promise="The URLs under urls work",
    finds="Before any fault, a URL of `urls` keeps failing through its Service or on one of its pods, also under the "
    "public host. It may ask for a login. One that names no Service or route of the manifests is UNKNOWN.",
    reason="You have named it as a page that your users need, and no probe asks it.",
    fix="Correct the setting or the code behind the quoted log, or the URL in sim.toml.",
)
ROUTE_FAILS = Rule(
    "route-fails",
    Step.SURVIVES,
    Severity.ERROR,
    "A route of an Ingress or an HTTPRoute does not work",
    promise="Public routes lead to pages that answer",
    finds="Before any fault, the request that a route forwards, with its host and after its rewrite, keeps getting "
    "a server error or no answer, is rejected for its host, or is an Exact path that answers 404.",
    reason="The pods are Ready, and every visitor of that route gets an error.",
    fix="Correct the route's path, rewrite or backend, or what fails in the quoted log.",
)
NOT_SERVED = Rule(
    "route-not-served",
    Step.SURVIVES,
    Severity.WARNING,
    "Nothing below a route's path answered",
    finds="The prefix of an Ingress or an HTTPRoute answers 404 or 400, and sim knows no path below it that is served.",
    reason="If the application does not serve that prefix, every visitor gets 404. If it does, sim has tested none "
    "of its pages.",
    fix="Name a page below it under urls in sim.toml. If there is none, add a rewrite or set the base path.",
)
AFTER_UPGRADE = Rule(
    rule_names.AFTER_UPGRADE,
    Step.SURVIVES,
    Severity.ERROR,
    "Pods fail after the upgrade",
    finds="With `--against`: after its rollout, the new version crashes, keeps failing a probe, or has a pod that "
    "fails. On empty volumes it does not.",
    reason="The rollout counts as complete, so nothing rolls it back when the new pods meet the old data.",
    fix="Have the new version accept the data and the queued jobs that the old one has left; see the quoted log.",
)
ONLY_FAULTS = (CRASHES, PROBE_FAILS, POD_FAILS, WARNING_PERSISTS, REQUESTS_FAIL, NOT_SERVED)
"""Those that have no PASS of their own."""
PODS_DIFFER = "Its pods differ: check what the Service selects, and what each pod keeps to itself."
