"""Mirror of etcd releases on loopback, with configurable faults."""

import hashlib
import io
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Self

from clusters.drivers.releases.cache import archive_suffix

SUFFIX = archive_suffix()
UNLIMITED = 1 << 40


def build_archive(version: str, programs: dict[str, bytes], folder: str = "") -> bytes:
    """Build an archive in the layout of an etcd release for this platform."""
    folder = folder or f"etcd-v{version}-{SUFFIX.partition('.')[0]}"
    made = io.BytesIO()
    with tarfile.open(fileobj=made, mode="w:gz", compresslevel=1) as archive:
        for name, content in {"README.md": b"read me", **programs}.items():
            entry = tarfile.TarInfo(f"{folder}/{name}")
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return made.getvalue()


def build_etcd_archive(folder: Path) -> bytes:
    """Archive the real etcd binaries in a folder named after their version."""
    names = ("etcd", "etcdctl")
    return build_archive(folder.name, {n: (folder / n).read_bytes() for n in names})


class Mirror:
    """HTTP server for the archives passed to `add`.

    After `most` bytes of an archive it disconnects, or hangs if `stalls` is set.
    """

    def __init__(self, port: int) -> None:
        self.files: dict[str, bytes] = {}
        self.moved: dict[str, str] = {}
        self.asked: list[str] = []
        self.most = UNLIMITED
        self.stalls = False
        self.going_on = threading.Event()
        self._server = ThreadingHTTPServer(("127.0.0.1", port), _handler(self))
        self._server.daemon_threads = True
        self._thread = threading.Thread(
            target=self._server.serve_forever, args=[0.05], daemon=True
        )
        self.url = f"http://127.0.0.1:{port}/download"

    def add(self, version: str, archive: bytes, suffix: str = SUFFIX) -> None:
        name = f"etcd-v{version}-{suffix}"
        directory = f"/download/v{version}"
        line = f"{hashlib.sha256(archive).hexdigest()}  {name}\n"
        self.files[f"{directory}/{name}"] = archive
        self.files[f"{directory}/SHA256SUMS"] = f"{'0' * 64}  other\n{line}".encode()

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.going_on.set()
        self._server.shutdown()
        self._thread.join()
        self._server.server_close()


def _handler(mirror: Mirror) -> type[BaseHTTPRequestHandler]:
    class Handler(BaseHTTPRequestHandler):
        """Handler that serves the mirror's files."""

        def do_GET(self) -> None:
            mirror.asked.append(self.path)
            if self.path in mirror.moved:
                self.send_response(302)
                self.send_header("Location", mirror.moved[self.path])
                self.end_headers()
                return
            content = mirror.files.get(self.path)
            if content is None:
                self.send_error(404)
                return
            self.send_response(200)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            is_archive = not self.path.endswith("SHA256SUMS")
            self.wfile.write(content[: mirror.most] if is_archive else content)
            if is_archive and mirror.stalls:
                self.wfile.flush()
                mirror.going_on.wait(60)

        def log_message(self, *_: object) -> None:
            """Suppress request logging."""

    return Handler
