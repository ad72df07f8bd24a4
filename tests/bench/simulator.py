"""Simulated etcd members behind real gRPC servers, and the engines that list them.

`python -m tests.bench.simulator JSON` serves a `Fleet`. An input line has two numbers:
that many clusters hang from then on, and the cluster with that number has no leader.
The reply is the count of member checks answered.

Like etcd, a member serves gRPC and /metrics on one port. The page is the file
`METRICS_PAGE` in the fleet's folder, from a real member of three, with other IDs.
"""

import asyncio
import copy
import json
import re
import resource
import socket
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingUnixStreamServer
from subprocess import PIPE, Popen
from typing import Any
from urllib.parse import parse_qs, urlsplit

from clusters.core.labels import object_labels
from clusters.core.names import LABEL
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.etcd.compat import etcdrpc, grpc
from etcdpanel.home import ROOT
from tests.bench.client_port import ClientPort
from tests.bench.fleet import INSTALLATION, Fleet, operation_id

METRICS_PAGE = "metrics.txt"
# Each cluster takes one write of this size per second. Its file grows by whole pages.
_WRITE_BYTES, _PAGE_BYTES = 3000, 4096
_METHODS = (("Maintenance", "Status"), ("KV", "Range"), ("Cluster", "MemberList"))


class Simulator:
    """The controls of a running simulator process."""

    def __init__(self, process: Popen[str]) -> None:
        self.process = process
        self._hung, self._leaderless = 0, -1

    def hang(self, clusters: int) -> None:
        """Make the first clusters accept connections and answer nothing."""
        self._hung = clusters
        self.member_checks()

    def remove_leader(self, cluster: int) -> None:
        """Make this cluster lose its quorum, and the previous one regain it."""
        self._leaderless = cluster
        self.member_checks()

    def member_checks(self) -> int:
        self.process.stdin.write(f"{self._hung} {self._leaderless}\n")
        self.process.stdin.flush()
        return int(self.process.stdout.readline())


@contextmanager
def simulated(fleet: Fleet, cores: list[int]) -> Iterator[Simulator]:
    command = ["taskset", "--cpu-list", ",".join(map(str, cores))]
    command += [sys.executable, "-m", __name__, fleet.argument()]
    with Popen(command, cwd=ROOT, stdin=PIPE, stdout=PIPE, text=True) as process:
        try:
            simulator = Simulator(process)
            simulator.member_checks()  # returns when all servers listen
            yield simulator
        finally:
            process.kill()


class _Members:
    """The members, behind one gRPC server. Their databases grow with the time."""

    def __init__(self, page: str) -> None:
        self.hung, self.leaderless = 0, -1
        self.checks = 0
        self._began = time.monotonic()
        self._open: list[Any] = []
        self._page = page
        own, peers = (
            re.findall(rf'{key}="(\w+)"', page) for key in ("server_id", "To")
        )
        self._page_ids = [*own, *dict.fromkeys(peers)]
        self._grpc_port = 0
        # A cluster's number and a member's responses, by the relay's source port
        self._callers: dict[int, tuple[int, dict[str, Any]]] = {}

    async def start(self) -> None:
        server = grpc.aio.server(
            handlers=[
                grpc.method_handlers_generic_handler(
                    f"etcdserverpb.{service}", {method: self._handler(method)}
                )
                for service, method in _METHODS
            ]
        )
        self._grpc_port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        self._open.append(server)

    async def serve(self, number: int, spec: ClusterSpec, member: MemberSpec) -> None:
        ids = {m.name: spec.member_id(m) for m in spec.members}
        header = {
            "cluster_id": spec.predicted_cluster_id(),
            "member_id": ids[member.name],
            "raft_term": 2,
        }
        status = etcdrpc.StatusResponse(
            header=header,
            version=spec.version,
            leader=ids["etcd1"],
            raftTerm=2,
        )
        members = [
            {
                "ID": ids[m.name],
                "name": m.name,
                "peerURLs": [spec.peer_url(m)],
                "clientURLs": [spec.client_url(m)],
            }
            for m in spec.members
        ]
        responses = {
            "Status": status,
            "Range": etcdrpc.RangeResponse(header=header),
            "MemberList": etcdrpc.MemberListResponse(header=header, members=members),
        }

        def register(source_port: int) -> None:
            self._callers[source_port] = (number, responses)

        own_first = list(dict.fromkeys([ids[member.name], *ids.values()]))
        page = partial(self._metrics, number, own_first)
        server = await asyncio.get_running_loop().create_server(
            partial(ClientPort, self._grpc_port, register, page),
            spec.bind_address,
            member.client_port,
        )
        # Peer ports are only asked when a member hangs, and then never answer.
        peer = socket.create_server((spec.bind_address, member.peer_port))
        self._open += [server, peer]

    def _metrics(self, number: int, ids: list[int]) -> bytes | None:
        if number < self.hung:
            return None
        page = self._page
        for real, simulated_id in zip(self._page_ids, ids, strict=True):
            page = page.replace(real, f"{simulated_id:x}")
        return page.encode()

    def _handler(self, method: str) -> Any:
        async def respond(_request: bytes, context: Any) -> bytes:
            number, responses = self._callers[int(context.peer().rpartition(":")[2])]
            response = responses[method]
            if number < self.hung:
                await asyncio.Event().wait()
            self.checks += method == "Range"  # each check of a member has one read
            response.header.revision = writes = 7 + int(time.monotonic() - self._began)
            if isinstance(response, etcdrpc.StatusResponse):
                response.raftIndex = response.raftAppliedIndex = writes + 4
                pages = writes * _WRITE_BYTES // _PAGE_BYTES
                response.dbSizeInUse = pages * _PAGE_BYTES
                response.dbSize = (pages + 2) * _PAGE_BYTES
                if number == self.leaderless:
                    response = copy.deepcopy(response)
                    response.leader = 0
            return response.SerializeToString()

        return grpc.unary_unary_rpc_method_handler(respond)


def _engine_responses(host: str, specs: list[ClusterSpec]) -> dict[str, bytes]:
    """Return the responses of a Docker engine by path, as far as checks need them."""
    found: dict[str, Any] = {
        "/_ping": "OK",
        "/version": {"ApiVersion": "1.41", "Version": "20.10.24"},
        "/info": {"ID": host, "ServerVersion": "20.10.24", "OSType": "linux"},
        "/images/json": [],
        "/containers/json": [],
        "/volumes": {"Volumes": []},
        "/networks": [],
    }
    for spec in specs:
        labels = object_labels(
            installation=INSTALLATION,
            cluster=spec.name,
            operation=str(operation_id(spec)),
            fence=1,
        )
        name = spec.network_name
        network = {"Id": name, "Name": name, "Labels": labels, "Created": ""}
        found["/networks"].append(network)
        found[f"/networks/{name}"] = [network]
        for member in spec.members:
            name = spec.instance(member)
            own = labels | {f"{LABEL}.member": member.name}
            common = {
                "Id": name,
                "NetworkSettings": {"Networks": {spec.network_name: {}}},
            }
            found["/containers/json"].append(
                common | {"Names": [f"/{name}"], "Labels": own, "State": "running"}
            )
            found[f"/containers/{name}/json"] = common | {
                "Name": f"/{name}",
                "State": {"Status": "running", "StartedAt": "2026-01-01T00:00:00Z"},
                "Config": {"Labels": own, "Tty": True},
                "HostConfig": {"RestartPolicy": {"Name": "unless-stopped"}},
            }
            volume = {"Name": spec.volume(member), "Labels": own}
            found["/volumes"]["Volumes"].append(volume)
            found[f"/volumes/{volume['Name']}"] = volume
    return {path: json.dumps(body).encode() for path, body in found.items()}


class _Engine(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        path = url.path.removeprefix("/v1.41")
        filters = json.loads(parse_qs(url.query).get("filters", ["{}"])[0])
        if path == "/networks" and "name" in filters:
            path += f"/{filters['name'][0]}"
        body = self.server.responses.get(path)
        self.send_response(200 if body else 404)
        body = body or b'{"message": "not found"}'
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        """Log nothing."""


async def _main(fleet: Fleet) -> None:
    specs = list(fleet.specs())
    members = _Members(Path(fleet.folder, METRICS_PAGE).read_text())
    await members.start()
    for host in map(fleet.host, range(fleet.hosts)):
        engine = ThreadingUnixStreamServer(fleet.socket(host), _Engine)
        engine.daemon_threads = True
        engine.responses = _engine_responses(host, [s for s in specs if s.on(host)])
        threading.Thread(target=engine.serve_forever, daemon=True).start()
    for number, spec in enumerate(specs):
        for member in spec.members:
            await members.serve(number, spec, member)
    while line := await asyncio.to_thread(sys.stdin.readline):
        members.hung, members.leaderless = map(int, line.split())
        sys.stdout.write(f"{members.checks}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    asyncio.run(_main(Fleet(**json.loads(sys.argv[1]))))
