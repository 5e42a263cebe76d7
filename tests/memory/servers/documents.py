"""Parses the configuration files of the modelled servers."""

from __future__ import annotations

import functools
from typing import Any

import yaml


@functools.lru_cache(maxsize=64)
def read_yaml(text: str) -> Any:
    """Cached, because replicas and the platforms of many tests share files. Callers must not change the result."""
    return yaml.safe_load(text)
