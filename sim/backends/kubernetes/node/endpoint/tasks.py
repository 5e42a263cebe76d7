"""Runs coroutines beside a block, and no longer than it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Coroutine
from contextlib import asynccontextmanager
from typing import Any

Work = Coroutine[Any, Any, object]


@asynccontextmanager
async def beside(*works: Work) -> AsyncIterator[list[asyncio.Task[object]]]:
    """They are cancelled at the end of the block. Their errors are ignored, unless the block asks for their results."""
    tasks = [asyncio.create_task(work) for work in works]
    try:
        yield tasks
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def first_of(*works: Work) -> None:
    """Returns, or raises, as the first of them that ends."""
    async with beside(*works) as tasks:
        ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in ended:
            task.result()
