"""Step 1's rule about the project's settings."""

from __future__ import annotations

from sim.result import Rule, Severity, Step

SETTING_UNUSABLE = Rule(
    "setting-unusable",
    Step.ACCEPTED,
    Severity.WARNING,
    "A setting names something that does not exist",
    finds="In `sim.toml`, a journey or a URL has a host or a workload that the manifests lack, a journey has an "
    "unknown placeholder, `supply` names a file that is missing, or nothing uses one of its entries.",
    reason="The live steps would stop at it, or run without it, minutes later.",
    fix="Correct that name in sim.toml, or remove the entry.",
)
