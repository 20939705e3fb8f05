"""Runs async rewards and tools in a thread of their own, which also works where the caller has a loop, as in a notebook."""

import asyncio
import concurrent.futures
import inspect
import threading
from collections.abc import Coroutine, Sequence
from typing import Any


async def resolved(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


async def all_resolved(values: Sequence[Any]) -> list[Any]:
    return await asyncio.gather(*map(resolved, values))


class BackgroundLoop:
    """The thread starts at its first use, and lasts as long as the interpreter: a client may stay bound to its loop."""

    def __init__(self) -> None:
        self.loop: asyncio.AbstractEventLoop | None = None

    def start(self, coroutine: Coroutine[Any, Any, Any]) -> "concurrent.futures.Future[Any]":
        if self.loop is None:
            self.loop = asyncio.new_event_loop()
            threading.Thread(target=self.loop.run_forever, name="rhea-async", daemon=True).start()
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop)

    def wait_for_all(self, values: Sequence[Any]) -> list[Any]:
        """Returns the values, with the results of those that are awaitable."""
        if not any(map(inspect.isawaitable, values)):
            return list(values)
        return list(self.start(all_resolved(values)).result())


LOOP = BackgroundLoop()
