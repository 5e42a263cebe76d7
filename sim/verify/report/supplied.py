"""What sim has supplied, and the lines for ``sim.toml`` that would replace its guesses."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from sim.report.groups import short_name
from sim.support.wording import counted, listed

SERVER, NODE_POOL = "server", "node pool"
SUPPLY_FILE = "supply.toml"
_ABBREVIATIONS = {"PersistentVolumeClaim": "PVC"}


@dataclass(frozen=True, slots=True)
class SuppliedRow:
    """``kind`` is that of an object, ``server`` or ``node pool``.

    A server has the ``subject`` of its workload. ``used_by``: the applications that were seen to use it; None if
    step 5 has not looked.
    """

    kind: str
    name: str
    detail: str
    subject: str = ""
    used_by: tuple[str, ...] | None = None

    @property
    def title(self) -> str:
        return self.name if self.kind == SERVER else f"{self.kind} {self.name}"

    @property
    def text(self) -> str:
        if self.used_by is None:
            return self.detail
        users = listed(map(short_name, self.used_by))
        return f"{self.detail}; used by {users}" if users else f"{self.detail}; no application was seen to use it"


def supplied_sentence(rows: Sequence[SuppliedRow]) -> str:
    """For the verdict; empty if nothing was supplied."""
    parts = []
    for kind, count in Counter(row.kind for row in rows).items():
        unseen = sum(row.used_by == () for row in rows) if kind == SERVER else 0
        remark = f" ({unseen} not seen in use)" if unseen else ""
        parts.append(counted(count, _ABBREVIATIONS.get(kind, kind)) + remark)
    return f"Supplied: {', '.join(parts)}." if parts else ""
