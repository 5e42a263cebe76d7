"""Finds objects by their labels without looking at every object."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Generic, TypeVar

from sim.policies.objects import LabelSelector, Operator

Item = TypeVar("Item")


class LabelIndex(Generic[Item]):
    """Made from the namespace and the labels of each item. Results are in the order of the items, and cached."""

    def __init__(self, items: Iterable[tuple[str, Mapping[str, str], Item]]) -> None:
        self._items = list(items)
        self._numbers: dict[tuple[str, ...], list[int]] = defaultdict(list)
        self._selected: dict[tuple[str, LabelSelector], Sequence[Item]] = {}
        for number, (namespace, labels, _) in enumerate(self._items):
            self._numbers[namespace,].append(number)
            for key, value in labels.items():
                self._numbers[namespace, key].append(number)
                self._numbers[namespace, key, value].append(number)

    def select(self, namespace: str, selector: LabelSelector) -> Sequence[Item]:
        if (namespace, selector) not in self._selected:
            candidates = (self._items[number] for number in self._candidates(namespace, selector))
            self._selected[namespace, selector] = [item for _, labels, item in candidates if selector.matches(labels)]
        return self._selected[namespace, selector]

    def _candidates(self, namespace: str, selector: LabelSelector) -> Sequence[int]:
        """The items that meet the requirement which the fewest meet."""
        options: list[Sequence[tuple[str, ...]]] = [[()], *([label] for label in selector.match_labels)]
        for each in selector.match_expressions:
            if each.operator is Operator.IN:
                options.append([(each.key, value) for value in set(each.values)])
            elif each.operator is Operator.EXISTS:
                options.append([(each.key,)])
        found = ([self._numbers.get((namespace, *key), ()) for key in keys] for keys in options)
        fewest = min(found, key=lambda lists: sum(map(len, lists)))
        return sorted(number for numbers in fewest for number in numbers)
