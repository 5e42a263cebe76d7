"""The reports of ``sim run``, ``sim drill``, ``sim compare`` and ``sim checklist``."""
