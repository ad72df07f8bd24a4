"""Recording and replay of the fake engine as the requests that changed it."""

import pickle
import random
import sys
import threading
from contextlib import suppress
from copy import deepcopy
from types import SimpleNamespace

from tests.drivers.fake.server import FakeEngineError, Handler, Server


def repeatable_ids(monkeypatch):
    """Seed ID generation, so that the same requests produce the same IDs."""
    numbers = random.Random(0)
    fixed = SimpleNamespace(token_hex=lambda size: numbers.randbytes(size).hex())
    for name, module in list(sys.modules.items()):
        if name.startswith("tests.drivers.fake.") and hasattr(module, "secrets"):
            monkeypatch.setattr(module, "secrets", fixed)


class ReplayServer(Server):
    def record(self):
        """Call it before any client connects: an open connection keeps its handler."""
        self.requests, self.recording = [], threading.Lock()
        self.RequestHandlerClass = _Recorder

    def replay(self, requests):
        caller = SimpleNamespace(server=self, _answer=lambda _: None)
        for request in deepcopy(requests):
            with suppress(FakeEngineError):
                Handler._reply(caller, request)

    def state(self):
        return pickle.dumps((self.pretence.engine, self.pretence.offers))


class _Recorder(Handler):
    def _reply(self, asked):
        with self.server.recording:
            before, request = self.server.state(), deepcopy(asked)
            try:
                return super()._reply(asked)
            finally:
                if self.server.state() != before:
                    self.server.requests.append(request)
