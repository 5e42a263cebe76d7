"""Splits a folder with several environments into what is deployed together."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from sim.errors import BadInput
from sim.manifests.read.charts import CHART_FILE
from sim.manifests.read.manifest_set import ManifestSet
from sim.topology.policy.files import DEPLOYED_AS_ONE
from sim.topology.policy.kustomizations import kustomization_in


def variants(found: ManifestSet) -> Sequence[ManifestSet]:
    """Each overlay or chart that defines an object otherwise than another part does, with all parts that fit any.

    Several paths were named to be deployed together, and stay so. Raises BadInput if two plain folders are such
    rivals, because nothing says which other folders belong to each.
    """
    rivals = {each.part for pair in found.conflicts if pair[0].part != pair[1].part for each in pair}
    if len(found.paths) > 1 or not rivals:
        return [found]
    names = {each.id for pair in found.conflicts if pair[0].part != pair[1].part for each in pair}
    rivals |= {each.part for each in found.read if each.id in names}
    built = sorted(filter(_is_built, rivals))
    groups = [{part} for part in built] + [rivals.difference(built)] * (len(built) < len(rivals))
    note = f"audited one by one, for they define the same objects: {', '.join(part.name for part in sorted(rivals))}"
    split = []
    for group in groups:
        read = [each for each in found.read if each.part in group or each.part not in rivals]
        split.append(replace(found, read=read, notes=[*found.notes, note]))
        for earlier, later in split[-1].conflicts:
            if earlier.part != later.part:
                first, second = (each.locate().relative_to(found.paths[0]) for each in (earlier, later))
                raise BadInput(
                    f"{second}: a second {later.id}, unlike the first in {first}.", next_step=DEPLOYED_AS_ONE
                )
    return split


def _is_built(part: Path) -> bool:
    return (part / CHART_FILE).is_file() or kustomization_in(part) is not None
