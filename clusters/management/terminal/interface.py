"""The interface through which a command reaches its user's machine."""

from collections.abc import Generator, Iterable, Mapping
from typing import NamedTuple, Protocol

# Of the events and inputs that pass between the panel and a remote client
PROTOCOL = 1
STANDARD_INPUT = "-"
# In Base64, a chunk fits into one request body.
CHUNK_BYTES = 1 << 19


class PathStatus(NamedTuple):
    """What is at a path. `exists` is also true for a broken symbolic link."""

    exists: bool
    is_dir: bool
    is_file: bool
    is_readable: bool
    # Another process, such as etcd, holds an exclusive lock on the file.
    is_locked: bool
    # The bytes of a regular file. An earlier remote client does not report them.
    size: int | None = None


class Terminal(Protocol):
    """The machine on which the command was typed. File errors raise OSError.

    A remote or forwarded command is inside the web process, whose own files,
    environment and standard input it must never use.
    """

    is_in_web_process: bool
    # Early remote clients refuse a private file.
    writes_private_files: bool
    # True for a remote client. A local command has none, even if the panel runs it.
    has_token: bool
    # The operating system user of a local command that the panel runs
    uid: int | None

    def is_interactive(self) -> bool:
        """Return whether standard input is a terminal."""

    def columns(self) -> int:
        """Return the width of the terminal."""

    def locale(self) -> str:
        """Return the shell's locale, such as `zh_CN.UTF-8`, or ""."""

    def search_path(self) -> str | None:
        """Return the shell's PATH, or None for that of this process."""

    def etcdctl_variables(self) -> dict[str, str]:
        """Return the ETCDCTL_* environment variables."""

    def read_line(self) -> str:
        """Return a line of standard input with its line ending, or "" at the end."""

    def read_password(self, prompt: str) -> str:
        """Prompt for a line without echo; raise EOFError at the end of input."""

    def inspect(self, path: str) -> PathStatus:
        """Return what is at a path."""

    def read_file(self, path: str, max_bytes: int | None = None) -> Generator[bytes]:
        """Yield a file or `-` in chunks; without a limit, with a progress bar."""

    def write_file(
        self, path: str, chunks: Iterable[bytes], size: int, *, is_private: bool = False
    ) -> None:
        """Write a file with a progress bar, leaving no partial file on failure."""

    def write_files(
        self, folder: str, files: Mapping[str, str], *, is_private: bool
    ) -> None:
        """Write files, creating the folder if needed; replace none until all exist."""

    def wait(self, seconds: float) -> None:
        """Pause; raise KeyboardInterrupt if the user interrupts or is gone."""

    def is_output_closed(self) -> bool:
        """Return whether the reader of standard output, such as `head`, has exited."""
