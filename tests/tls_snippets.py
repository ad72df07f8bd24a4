"""Run the examples in the README of a client certificate, as they are printed."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from etcdpanel.home import ROOT
from tests import dependencies
from tests.tls_clients import COMMAND_SECONDS, ClientFiles

# The example asks for an older protobuf than the panel's; this import adapts etcd3.
_ADAPT_ETCD3 = "import clusters.etcd.compat\n"


def issue_by_command(driven, cluster: str, name: str, folder: Path, *flags: str):
    """Return the files that `issue-certificate` writes into a new folder."""
    driven.manage("issue_certificate", cluster, name, "--to", str(folder), *flags)
    serial = re.search(r"Serial number (\w+)", (folder / "README.md").read_text())
    return ClientFiles(folder, serial[1])


def examples(files: ClientFiles) -> dict[str, str]:
    """Return the README's code blocks by the name of their client."""
    readme = (files.folder / "README.md").read_text()
    block = re.compile(r"^## (\S+)\n.*?^```\n(.*?)\n```", re.MULTILINE | re.DOTALL)
    return dict(block.findall(readme))


def run_example(files: ClientFiles, client: str, line: str, **variables: str) -> str:
    """Run one example in the certificate's folder; return all of its output."""
    code = examples(files)[client]
    if "jq " in code:
        dependencies.require(shutil.which("jq"), "no jq", "apt-get install jq")
    command = ["bash", "-c", code]
    if client == "Python":
        command = [sys.executable, "-c", _ADAPT_ETCD3 + code]
    path = os.pathsep.join([str(dependencies.etcd_dir(line)), os.environ["PATH"]])
    done = subprocess.run(
        command,
        cwd=files.folder,
        env={"PATH": path, "PYTHONPATH": str(ROOT), **variables},
        capture_output=True,
        text=True,
        timeout=COMMAND_SECONDS,
        check=False,
    )
    return done.stdout + done.stderr
