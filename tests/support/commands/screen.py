"""A program on a pseudo-terminal, with a user who reads and types."""

import os
import pty
import select
import subprocess
import termios
from collections.abc import Mapping, Sequence
from typing import Self

from tests.up.panels import until

CTRL_C, CTRL_D, CTRL_Z = "\x03", "\x04", "\x1a"


class Screen:
    """Without `is_controlling`, the program has no /dev/tty."""

    def __init__(
        self,
        command: Sequence[str],
        environment: Mapping[str, str],
        *,
        is_controlling: bool = True,
        encoding: str = "utf-8",
    ) -> None:
        self._encoding = encoding
        self._keys, self.device = pty.openpty()
        self._shown, self._position = b"", 0
        self._process = subprocess.Popen(
            command,
            env={**environment, "TERM": "dumb"},
            stdin=self.device,
            stdout=self.device,
            stderr=self.device,
            preexec_fn=(lambda: os.login_tty(0)) if is_controlling else os.setsid,  # noqa: PLW1509
        )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        os.close(self._keys)
        os.close(self.device)
        self._process.wait()

    @property
    def text(self) -> str:
        while select.select([self._keys], [], [], 0)[0]:
            self._shown += os.read(self._keys, 65536)
        return self._shown.decode(self._encoding, "replace").replace("\r", "")

    @property
    def echoes(self) -> bool:
        return bool(termios.tcgetattr(self.device)[3] & termios.ECHO)

    def type(self, keys: str) -> None:
        os.write(self._keys, keys.encode(self._encoding, "surrogateescape"))

    def expect(self, text: str) -> None:
        """Wait for `text`, after what was last expected."""
        until(lambda: text in self.text[self._position :], explain=lambda: self.text)
        self._position = self.text.index(text, self._position) + len(text)

    def answer(self, prompt: str, keys: str) -> None:
        self.expect(prompt)
        self.type(keys)

    def finish(self) -> int:
        until(lambda: self._process.poll() is not None, explain=lambda: self.text)
        return self._process.returncode
