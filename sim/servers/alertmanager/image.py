"""How sim's build of Alertmanager is laid out like the official image."""

from __future__ import annotations

from pathlib import Path

from sim.servers.discovered.store import ImageRecipe

IMAGE = ImageRecipe("alertmanager", "alertmanager", (), Path(__file__).with_name("official"))
