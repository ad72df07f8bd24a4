"""Stream the events of a remote command, which runs in a thread of its own."""

import asyncio
import threading
import uuid
from collections.abc import AsyncIterator
from contextlib import suppress
from functools import partial

from asgiref.sync import sync_to_async
from django.db import close_old_connections

from clusters.actions import Actor
from clusters.management.remote.run import CommandRun

# Each run has a thread and a database connection.
MAX_RUNS = 32
MAX_RUNS_PER_USER = 16
PING_SECONDS = 2.0
PING = b'{"event": "ping"}\n'
BUSY = b'{"event": "busy"}\n'
RUNS: dict[uuid.UUID, CommandRun] = {}


def has_capacity(actor: Actor) -> bool:
    runs = list(RUNS.values())
    own = sum(run.actor.user == actor.user for run in runs)
    return len(runs) < MAX_RUNS and own < MAX_RUNS_PER_USER


async def stream_run(run: CommandRun) -> AsyncIterator[bytes]:
    """Start the command, and yield its events until it ends or the client is gone."""
    # Concurrent requests can all pass the view's check before any stream starts.
    if not has_capacity(run.actor):
        yield BUSY
        return
    changed = asyncio.Event()
    channel = run.channel
    channel.on_change = partial(
        asyncio.get_running_loop().call_soon_threadsafe, changed.set
    )
    thread = threading.Thread(target=_execute, args=[run], name="command", daemon=True)
    RUNS[run.id] = run
    try:
        thread.start()
        await sync_to_async(close_old_connections)()
        while True:
            changed.clear()
            is_last = channel.is_closed
            if events := channel.take():
                yield events
            if is_last:
                return
            with suppress(TimeoutError):
                await asyncio.wait_for(changed.wait(), PING_SECONDS)
            if not changed.is_set():
                yield PING
    finally:
        channel.close()
        if thread.ident is None:  # the system refused another thread
            del RUNS[run.id]


def _execute(run: CommandRun) -> None:
    try:
        run.execute()
    finally:
        del RUNS[run.id]
