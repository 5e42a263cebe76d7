"""How sim's build of Prometheus is laid out like the official image."""

from __future__ import annotations

from pathlib import Path

from sim.servers.discovered.store import ImageRecipe

IMAGE = ImageRecipe("prometheus", "prometheus", (), Path(__file__).with_name("official"))
