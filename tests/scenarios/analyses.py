"""Loads to analyze, and analyses through the command and REST."""

import json
import shlex
import threading
import time
from contextlib import closing, contextmanager

from clusters.etcd.compat import etcdrpc, grpc
from tests.sequences.etcd import Connection, Endpoint
from tests.up.panels import until

HOT_KEY, VALUE_MARK = "/app/state", "planted-value-"
VALUE = (VALUE_MARK.encode() * 2000)[:20_000]


class HotKey:
    """Writes 20 kB to a key `rate` times a second, also after a refusal or restart."""

    def __init__(self, endpoint, rate=50):
        self.endpoint, self.rate = Endpoint(endpoint), rate
        self.accepted = self.refused = 0
        self.first_refused_at = None

    @contextmanager
    def writing(self):
        over = threading.Event()
        writer = threading.Thread(target=self._write, args=(over,))
        writer.start()
        try:
            yield self
        finally:
            over.set()
            writer.join()

    def _write(self, over):
        due = time.monotonic()
        with closing(Connection(self.endpoint, 30)) as etcd:
            while not over.wait(due - time.monotonic()):
                due = max(due + 1 / self.rate, time.monotonic() - 0.2)
                self._put(etcd)

    def _put(self, etcd):
        try:
            etcd.put(HOT_KEY, VALUE)
            self.accepted += 1
        except grpc.RpcError as error:
            if "space exceeded" in error.details():
                self.first_refused_at = self.first_refused_at or time.monotonic()
                self.refused += 1


def put_all(etcd, keys, lease=0):
    """Write small values, in transactions of etcd's largest size."""
    puts = [
        {"request_put": {"key": key.encode(), "value": b"1", "lease": lease}}
        for key in keys
    ]
    for start in range(0, len(puts), 128):
        request = etcdrpc.TxnRequest(success=puts[start : start + 128])
        etcd.kv.Txn(request, **etcd.options)


@contextmanager
def watching(etcd, count):
    """Keep this many watchers open on one stream."""
    over = threading.Event()

    def requests():
        yield from [etcdrpc.WatchRequest(create_request={"key": b"/idle"})] * count
        over.wait()

    stream = etcdrpc.WatchStub(etcd.channel).Watch(requests())
    try:
        assert all(next(stream).created for _ in range(count))
        yield
    finally:
        over.set()
        stream.cancel()


def run_command(driven, line):
    """Run a command line as the panel prints it, and return its output."""
    program, *words = shlex.split(line)
    done = driven.panel.command(*words, module=program)
    assert done.returncode == 0, f"{line}\n{done.stdout}{done.stderr}"
    return done.stdout


def analyze_by_command(driven, name):
    return json.loads(run_command(driven, f"etcdpanel analyze-cluster {name} --json"))


def request_analysis(driven, name, **body):
    status, answer = driven.ask("POST", f"/clusters/{name}/analyses/", body)
    assert status == 202, answer
    return answer["id"]


def await_analysis(driven, name, pk):
    found = until(
        lambda: driven.get(f"/clusters/{name}/analyses/{pk}/"),
        holds=lambda answer: answer["state"] in {"succeeded", "failed"},
    )
    assert found["state"] == "succeeded", found
    return found


def analyze(driven, name, **body):
    return await_analysis(driven, name, request_analysis(driven, name, **body))
