"""Run a browser to which the machine's networks are always the same.

Chromium drops whatever it loads when an address of the machine comes or goes, as with
each Docker network and container that some other test makes. It hears of them by
netlink; a program that may open no such socket is told nothing.

Playwright wants one file to start: `steady(binary, folder)` writes it.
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
# Of a machine: how the kernel names it, and the number of `socket`.
SYSCALLS_BY_MACHINE = {"x86_64": (0xC000003E, 41), "aarch64": (0xC00000B7, 198)}


class Instruction(ctypes.Structure):
    """One of the kernel's packet filters, which judge calls too."""

    _fields_ = (
        ("code", ctypes.c_uint16),
        ("if_true", ctypes.c_uint8),
        ("if_false", ctypes.c_uint8),
        ("value", ctypes.c_uint32),
    )


class Program(ctypes.Structure):
    """Instructions and how many they are."""

    _fields_ = (
        ("length", ctypes.c_uint16),
        ("filter", ctypes.POINTER(Instruction)),
    )


def write_launcher(binary: Path, folder: Path) -> Path:
    """A file that starts the binary so."""
    script = folder / "steady-browser"
    script.write_text(f'#!/bin/sh\nexec {sys.executable} {__file__} {binary} "$@"\n')
    script.chmod(0o755)
    return script


def block_netlink() -> None:
    """For this process and all that it becomes or starts."""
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
