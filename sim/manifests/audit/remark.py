"""What a rule of the audit says of an object, before it is traced to a file and a line."""

from __future__ import annotations

from dataclasses import dataclass

from sim.facts import NO_FACTS, Facts
from sim.manifests.read.manifest_set import FieldPath
from sim.support.object_id import ObjectId


@dataclass(frozen=True, slots=True)
class Remark:
    """What a rule says of one object.

    ``path`` leads to the field. ``doubtful`` makes it a warning even if its rule finds errors.
    ``breaks`` makes it an error even if its rule warns. ``fix`` takes the place of the rule's advice.
    ``expected`` makes a warning a note; an error stays one.
    ``facts`` have the names and values that are in the message, and no others: findings are told apart by them.
    """

    subject: ObjectId
    message: str
    path: FieldPath = ()
    doubtful: bool = False
    facts: Facts = NO_FACTS
    fix: str = ""
    breaks: bool = False
    expected: bool = False
