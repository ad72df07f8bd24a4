"""Logged text can neither forge an entry nor control a terminal."""

import subprocess
import sys

PROGRAM = r"""
import logging.config
from etcdpanel import logs

logging.config.dictConfig(logs.build_config("INFO"))
hostile = "x\r\n2030-01-01 ERROR forged\x1b[2J\u202e"
logging.warning("member %s", hostile)
try:
    raise ValueError(hostile)
except ValueError:
    logging.exception("failed")
"""


def test_only_entries_start_in_the_first_column():
    command = [sys.executable, "-c", PROGRAM]
    lines = subprocess.run(command, capture_output=True, check=True).stderr.splitlines()
    first_lines = [line.split(b": ")[1] for line in lines if not line.startswith(b" ")]
    assert first_lines == [rb"member x\r", b"failed"]
    assert lines.count(rb"  2030-01-01 ERROR forged\x1b[2J\u202e") == 2
