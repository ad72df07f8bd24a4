"""`make etcd`: builds the newest etcd with Go, where it cannot be downloaded.

The test bed pins the modules of each release, and lists its programs as Go tools. The
result goes beside the downloaded releases; `.keep` exempts it from their expiry.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from clusters.core.etcd.releases import NEWEST
from etcdpanel import env
from etcdpanel import home as panel_home
from etcdpanel.home import ROOT, Home
from etcdpanel.invocation import format_make
from etcdpanel.up.console import LaunchError, ProgressBar, print_error, say

VERSION = str(NEWEST)
MODULE = ROOT / "tests/testbed/etcd" / VERSION
GO_ENVIRONMENT = {
    "CGO_ENABLED": "0",
    "GOOS": "",
    "GOARCH": "",
    "GOWORK": "off",
    "GOFLAGS": "-mod=readonly",
}
BUILD_FLAGS = ("-buildvcs=false", "-trimpath", "-ldflags", "-s -w")
COMPILER_FLAGS = ("-gcflags", "all=-dwarf=false")
# Without a terminal, each step of the bar is a line of its own.
PROGRESS_STEPS = 20
EVIDENCE_LINES = 15


def build_once(home: Home) -> bool:
    """Return whether the release is installed, building it unless that has failed."""
    if is_installed(home):
        return True
    if not (MODULE.is_dir() and env.boolean("ETCDPANEL_BUILD_ETCD", default=True)):
        return False
    if shutil.which("go") is None:
        say(f"Go is not installed, so etcd {VERSION} cannot be built instead.")
    elif _failure_marker(home).exists():
        say(f"The build of etcd {VERSION} failed before, so it is not repeated.")
    else:
        try:
            build(home)
        except LaunchError as error:
            say(error.full_message())
            with suppress(OSError):
                _failure_marker(home).touch()
        else:
            return True
    return False


def build(home: Home) -> None:
    """Build the release unless the home has it, and keep it there."""
    release = _release_folder(home)
    try:
        if not is_installed(home):
            _require_go()
            say(f"Building etcd {VERSION} with Go (once; a few minutes).")
            _install(release)
        (release / ".keep").touch()
        _failure_marker(home).unlink(missing_ok=True)
    except OSError as error:
        raise LaunchError(f"Cannot build etcd {VERSION}: {error}") from error
    say(f"etcd {VERSION} is in {release}. New clusters of processes use it.")


def is_installed(home: Home) -> bool:
    return _succeeds(str(_release_folder(home) / "etcd"), "--version")


def format_advice() -> str:
    """Return how to replace a demo that runs an old etcd; "" outside a checkout."""
    return format_make("etcd demo-clean demo") if MODULE.is_dir() else ""


def _release_folder(home: Home) -> Path:
    return home.path / "releases" / VERSION


def _failure_marker(home: Home) -> Path:
    return home.path / f"etcd-{VERSION}.build-failed"


def _succeeds(*command: str, cwd: Path | None = None) -> bool:
    try:
        done = subprocess.run(  # noqa: S603 (Go, or the etcd that it built)
            command,
            cwd=cwd,
            env=os.environ | GO_ENVIRONMENT,
            capture_output=True,
            check=False,
        )
    except OSError:
        return False
    return done.returncode == 0


def _require_go() -> None:
    if _succeeds("go", "list", "-m", cwd=MODULE):
        return
    definition = (MODULE / "go.mod").read_text(encoding="utf-8")
    (needed,) = re.findall(r"^go (\S+)$", definition, re.MULTILINE)
    raise LaunchError(
        f"Building etcd {VERSION} needs Go {needed} or newer on PATH.\n"
        "Install it (https://go.dev/doc/install), or copy a release from another "
        "machine (docs/guides/offline.md)."
    )


def _install(release: Path) -> None:
    """Build beside the release's folder, so that it appears complete or not at all."""
    release.parent.mkdir(parents=True, exist_ok=True)
    new = Path(tempfile.mkdtemp(prefix=".new-", dir=release.parent))
    try:
        _compile(new)
        (new / "server").rename(new / "etcd")
        shutil.rmtree(release, ignore_errors=True)
        new.rename(release)
    finally:
        shutil.rmtree(new, ignore_errors=True)


def _compile(folder: Path) -> None:
    progress = ProgressBar(sys.stdout)
    try:
        packages = set()
        for line in _run_go("list", "-deps", "tool"):
            if line.startswith("go: downloading"):
                progress.show(0, 0, line.removeprefix("go: "))
            else:
                packages.add(line)
        total, done = len(packages), 0
        progress.show(0, PROGRESS_STEPS, "compiling")
        # -v names each package that is not in Go's cache.
        flags = (*BUILD_FLAGS, *COMPILER_FLAGS, "-v", "-o", f"{folder}/")
        for line in _run_go("build", *flags, "tool"):
            done += line in packages
            steps = min(PROGRESS_STEPS * done // max(total, 1), PROGRESS_STEPS - 1)
            progress.show(steps, PROGRESS_STEPS, "compiling")
        progress.show(PROGRESS_STEPS, PROGRESS_STEPS, "built")
    finally:
        progress.end()


def _run_go(*arguments: str) -> Iterator[str]:
    """Yield the lines of the output; raise LaunchError with the last if Go fails."""
    last = deque[str](maxlen=EVIDENCE_LINES)
    with subprocess.Popen(  # noqa: S603 (fixed arguments)
        ["go", *arguments],  # noqa: S607 (the user's Go)
        cwd=MODULE,
        env=os.environ | GO_ENVIRONMENT,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    ) as process:
        for line in process.stdout or ():
            last.append(line.rstrip())
            yield last[-1]
    if process.returncode:
        raise LaunchError(f"The build of etcd {VERSION} failed:", evidence=last)


def main() -> int:
    home = panel_home.from_environment()
    home.create()
    try:
        build(home)
    except LaunchError as error:
        print_error(error.full_message())
        return error.code
    return 0


if __name__ == "__main__":
    sys.exit(main())
