"""Socket server of the fake engine: one JSON line in, one or more out."""

import json
import socketserver
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from typing import Any

from tests.drivers.fake.control import Control
from tests.drivers.fake.dispatcher import Dispatcher, LostResponseError
from tests.drivers.fake.objects import FakeEngineError


class Server(socketserver.ThreadingUnixStreamServer):
    """Server that handles each connection in its own thread."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, path: Path) -> None:
        self.kept: dict[str, tuple[Any, ...]] = {}
        self.reset_world()
        super().__init__(str(path), Handler)

    def reset_world(self) -> None:
        """Start a new world. Hanging calls are released and affect only the old one."""
        if hasattr(self, "control"):
            self.control.let_go()
        self.pretence = Dispatcher()
        self.control = Control(self.pretence)

    def keep(self, name: str) -> None:
        """Save the engine state, call log and pullable images under a name."""
        now = self.pretence
        with now.lock:
            self.kept[name] = deepcopy((now.engine, now.log, now.offers))

    def put_back(self, name: str) -> None:
        self.reset_world()
        now = self.pretence
        now.engine, now.log, now.offers = deepcopy(self.kept[name])
        self.control = Control(now)


class Handler(socketserver.StreamRequestHandler):
    """Handler for the calls on one connection, which ends if an answer is lost."""

    server: Server

    def handle(self) -> None:
        # The caller may have been killed while waiting; the call still takes effect.
        with suppress(LostResponseError, BrokenPipeError, ConnectionResetError):
            for line in self.rfile:
                try:
                    self._answer({"ok": self._reply(json.loads(line))})
                except FakeEngineError as error:
                    self._answer({"no": str(error), "code": error.code})

    def _reply(self, call: dict[str, Any]) -> Any:
        verb, args = call["verb"], call["args"]
        if verb in {"reset_world", "keep", "put_back"}:
            getattr(self.server, verb)(*args)
            return None
        if call.get("control"):
            return getattr(self.server.control, verb)(*args)
        if verb == "pull_image":
            for progress in self.server.pretence.pull(*args):
                self._answer({"progress": progress})
            return None
        return self.server.pretence.ask(verb, args)

    def _answer(self, answer: dict[str, Any]) -> None:
        self.wfile.write(json.dumps(answer).encode() + b"\n")


def serve(path: Path) -> None:
    draft = path.with_name(f"{path.name}.new")
    with Server(draft) as server:
        draft.rename(path)  # appears only once it is listening
        server.serve_forever(poll_interval=3600)  # only shutdown() needs polls
