"""Chromium launcher that hides network changes from the browser.

Chromium aborts its loads whenever the machine gains or loses an address, which happens
for each Docker network and container that another test creates. It learns of these
changes through netlink, so a seccomp filter denies it netlink sockets.

Playwright needs a single executable, which `write_launcher(binary, folder)` writes.
"""

import ctypes
import os
import platform
import sys
from pathlib import Path

PR_SET_NO_NEW_PRIVS, PR_SET_SECCOMP, BY_FILTER = 38, 22, 2
LOAD, EQUAL, RETURN = 0x20, 0x15, 0x06
NUMBER, ARCHITECTURE, FIRST_ARGUMENT = 0, 4, 16
ALLOW, REFUSE = 0x7FFF0000, 0x00050000
NO_SUCH_FAMILY = 97
AF_NETLINK = 16
# Per machine type: the kernel's audit architecture and the `socket` syscall number.
SYSCALLS_BY_MACHINE = {"x86_64": (0xC000003E, 41), "aarch64": (0xC00000B7, 198)}


class Instruction(ctypes.Structure):
    """One BPF instruction (`struct sock_filter`), as used by seccomp."""

    _fields_ = (
        ("code", ctypes.c_uint16),
        ("if_true", ctypes.c_uint8),
        ("if_false", ctypes.c_uint8),
        ("value", ctypes.c_uint32),
    )


class Program(ctypes.Structure):
    """BPF program (`struct sock_fprog`): instruction count and pointer."""

    _fields_ = (
        ("length", ctypes.c_uint16),
        ("filter", ctypes.POINTER(Instruction)),
    )


def write_launcher(binary: Path, folder: Path) -> Path:
    """Write a script that starts the binary with netlink blocked; return its path."""
    script = folder / "steady-browser"
    script.write_text(f'#!/bin/sh\nexec {sys.executable} {__file__} {binary} "$@"\n')
    script.chmod(0o755)
    return script


def block_netlink() -> None:
    """Block netlink sockets for this process and all that it execs or spawns."""
    machine, socket = SYSCALLS_BY_MACHINE[platform.machine()]
    rules = (
        Instruction(LOAD, 0, 0, ARCHITECTURE),
        Instruction(EQUAL, 0, 5, machine),
        Instruction(LOAD, 0, 0, NUMBER),
        Instruction(EQUAL, 0, 3, socket),
        Instruction(LOAD, 0, 0, FIRST_ARGUMENT),
        Instruction(EQUAL, 0, 1, AF_NETLINK),
        Instruction(RETURN, 0, 0, REFUSE | NO_SUCH_FAMILY),
        Instruction(RETURN, 0, 0, ALLOW),
    )
    program = Program(len(rules), (Instruction * len(rules))(*rules))
    libc = ctypes.CDLL(None, use_errno=True)
    for arguments in (
        (PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0),
        (PR_SET_SECCOMP, BY_FILTER, ctypes.byref(program), 0, 0),
    ):
        if libc.prctl(*arguments) != 0:
            number = ctypes.get_errno()
            raise OSError(number, f"prctl: {os.strerror(number)}")


if __name__ == "__main__":
    block_netlink()
    os.execv(sys.argv[1], sys.argv[1:])
