"""The names of those rules of the live steps that the verdict and the report treat specially.

Each rule is defined beside its check. Its name is here, so that a run without a live step need not import that check.
"""

from sim.facts import Problem

NOT_STARTED = "does-not-start"
NOT_APPLIED = "not-applied"
NO_IMAGE = "image-missing"
SINGLE_POINT = "single-point-of-failure"
AFTER_UPGRADE = "upgrade-leaves-pods-failing"
NOT_TESTED = "journey-not-tested"
NOT_SURVIVED = "overload-not-survived"
GROWS = "resource-grows"
CLIENT_ERRORS = ("does-not-start", "container-crashes", "requests-fail", "url-fails", "route-fails", "journey-fails")
"""The rules under which a client fails when its server refuses it."""
HOST_ASPECTS = {
    Problem.DNS_BLOCKED: "DNS does not answer",
    Problem.NAME_NOT_FOUND: "the name does not resolve",
    Problem.POD_NAME_NOT_FOUND: "its Service has no pod of that name",
    Problem.CONNECTION_DROPPED: "the policies drop the connection",
    Problem.CONNECTION_REFUSED: "the connection is refused",
    Problem.SERVICE_LACKS_PORT: "its Service has no such port",
    Problem.SERVICE_WITHOUT_PODS: "its Service selects none of these pods",
}
"""Users accept findings by these words, in aspects and cause keys. They stay when the messages are reworded."""
