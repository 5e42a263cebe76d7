"""What one machine of ``--shard`` runs, and by what the folders of all are known to belong together."""

from __future__ import annotations

import hashlib
import json

from sim import __version__
from sim.result import Step
from sim.support.redaction import GATE
from sim.support.shard_choice import ShardChoice
from sim.verify.context import Verification
from sim.verify.report.model import Shards

_OF_THE_FIRST_SHARD = frozenset({Step.ISOLATED, Step.FAST})
_VARIES_BY_RENDERING = frozenset({"annotations", "caBundle"})
"""A chart may generate passwords and certificates anew each time, and put their checksums into annotations."""


def steps_of_shard(steps: tuple[Step, ...], shard: ShardChoice) -> tuple[Step, ...]:
    return tuple(step for step in steps if shard.number == 1 or step not in _OF_THE_FIRST_SHARD)


def describe_shard(context: Verification, shard: ShardChoice) -> Shards:
    """The digests are of redacted text, so no password can be guessed from them."""
    options = context.options
    objects = context.units[0].inventory.objects
    compared = {
        "version of sim": __version__,
        "manifests": {str(known): known.kind == "Secret" or _stable_part(body) for known, body in objects.items()},
        "steps and drills": (context.steps, sorted(options.drills), sorted(options.workloads), options.complete),
        "part": options.left_out.objects,
        "journeys and URLs": (
            [journey.name for journey in options.journeys],
            [url.partition("?")[0] for url in options.urls],
        ),
        "images": (dict(options.images), sorted(options.obtaining.builds), options.obtaining.pull),
    }
    texts = {name: GATE.redact(json.dumps(value, default=str, sort_keys=True)) for name, value in compared.items()}
    digests = {name: hashlib.sha256(text.encode()).hexdigest()[:16] for name, text in texts.items()}
    return Shards(numbers=(shard.number,), count=shard.count, steps=context.steps, digests=digests)


def _stable_part(value: object) -> object:
    if isinstance(value, dict):
        return {str(key): _stable_part(item) for key, item in value.items() if key not in _VARIES_BY_RENDERING}
    return list(map(_stable_part, value)) if isinstance(value, list) else value
