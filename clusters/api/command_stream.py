"""Stream the events of a remote command, which runs in a thread of its own."""

import asyncio
import threading
import uuid
from collections.abc import AsyncIterator
from contextlib import suppress
from functools import partial

from asgiref.sync import sync_to_async
from django.db import close_old_connections

from clusters.api.command_relay import InputRelay, RunInput
from clusters.core.text import say
from clusters.limits import Limit, Slot, call_after_request
from clusters.management.remote.run import CommandRun

# Each has a thread, but no database connection while it waits.
COMMANDS = Limit(what=say("remote commands"), per_user=16, total=64, retry_seconds=10)
# Each has a thread until another web process has confirmed it.
INPUTS = Limit(what=say("inputs to remote commands"), per_user=32, total=128)
PING_SECONDS = 2.0
PING = b'{"event": "ping"}\n'
RUNS: dict[uuid.UUID, CommandRun] = {}


def _deliver(given: RunInput) -> bool:
    """Pass input to a run of this process; only the token that started it can."""
    run = RUNS.get(uuid.UUID(hex=given.run_id))
    if run is None or run.token_id != given.token_id:
        return False
    run.channel.deliver(vars(given))
    return True


RELAY = InputRelay(_deliver)


def stream_run(run: CommandRun) -> AsyncIterator[bytes]:
    """Return the stream that runs the command; raise LimitError if too many run.

    The slot is held until the thread ends, which can be long after the client has left.
    """
    slot = COMMANDS.acquire(getattr(run.actor.user, "pk", None))
    thread = threading.Thread(
        target=_execute, args=[run, slot], name="command", daemon=True
    )

    def release_unless_started() -> None:
        if thread.ident is None:
            slot.release()

    call_after_request(release_unless_started)
    return _events(run, thread)


async def _events(run: CommandRun, thread: threading.Thread) -> AsyncIterator[bytes]:
    """Start the command, and yield its events until it ends or the client is gone."""
    changed = asyncio.Event()
    channel = run.channel
    channel.on_change = partial(
        asyncio.get_running_loop().call_soon_threadsafe, changed.set
    )
    try:
        RELAY.listen()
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


def _execute(run: CommandRun, slot: Slot) -> None:
    with slot:
        RUNS[run.id] = run
        try:
            run.execute()
        finally:
            del RUNS[run.id]
