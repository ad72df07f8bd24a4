"""Uploading etcd to a machine, which therefore needs no internet access.

A member needs only `etcd`. `etcdutl` and `etcdctl` are uploaded when first used.
"""

import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

from clusters.core.backups.revisions import FIRST_WITH_BUMP
from clusters.core.errors import BackendError
from clusters.core.etcd.releases import NEWEST, Version
from clusters.core.hosts.systemd_layout import program_path
from clusters.core.text import say
from clusters.drivers.base import ProgressCallback, StopCheck
from clusters.drivers.releases.availability import published_versions
from clusters.drivers.releases.cache import ReleaseCache
from clusters.drivers.releases.platforms import Platform, parse_platform
from clusters.drivers.releases.sources import find_programs
from clusters.drivers.restore_support import restore_stopped_error
from clusters.drivers.ssh import CommandCanceled
from clusters.drivers.systemd.shell import Output, RemoteShell, Script, Transfer

_UPLOAD_SECONDS = 1800.0
_STOP_SECONDS = 0.2

LIST_RELEASES = """
report architecture "$(uname -m)"
for program in $releases/*/etcd*; do
    [ ! -x "$program" ] || report program "${program#$releases/}"
done
"""
_LIST = Script("list-releases", LIST_RELEASES, root=False)

# Another panel may use a working program of this version, so it is never replaced.
_UPLOAD = Script(
    "upload",
    """
target=$releases/$version/$program
runs() {
    banner=$("$1" $version_argument 2>&1 | head -n 1)
    case $banner in *[Vv]"ersion: $version") ;; *) return 1; esac
}
mkdir -p $releases
need_space $releases "$size"
new=$(mktemp $releases/.tmp-XXXXXXXX)
undo='rm -f "$new"'
receive "$new"
chmod 755 "$new"
runs "$new" || fail not_runnable "$banner"
[ ! -x "$target" ] || ! runs "$target" || exit 0
sync -d "$new"
mkdir -p "${target%/*}"
mv -T "$new" "$target"
sync -d "${target%/*}" $releases
# fapolicyd exempts root, who runs only etcdctl. The file stays, so it can be trusted.
[ "$program" != etcdctl ] || exit 0
create_user
# setpriv itself would still execute it with root's capabilities.
as_member="setpriv --reuid=$user --regid=$user --clear-groups env"
! $as_member true 2>/dev/null || $as_member "$target" $version_argument >/dev/null ||
    { need_reachable $releases; fail not_executable "$target"; }
""",
)

# Hosts that need the same release wait for one download.
_download_lock = threading.Lock()


class Installed(NamedTuple):
    """A machine's platform, and the versions that it has of each program."""

    platform: Platform
    programs: Mapping[str, frozenset[Version]]

    def versions(self, program: str) -> frozenset[Version]:
        return self.programs.get(program, frozenset())


def _ignore(_: Mapping[str, int | str]) -> None:
    """Discard a progress report."""


def _never() -> bool:
    return False


class MachineReleases:
    """The releases on one machine, and those that the panel can upload to it."""

    def __init__(
        self, shell: RemoteShell, cache: ReleaseCache, extra_dirs: Sequence[Path]
    ) -> None:
        self._shell = shell
        self._cache = cache
        self._extra_dirs = tuple(extra_dirs)

    def installed(self) -> Installed:
        return parse_installed(self._shell.run(_LIST))

    def available(self, installed: Installed, program: str) -> list[Version]:
        """Return the versions that need no download, newest first."""
        local = self._local(installed.platform, program)
        return sorted({*local, *installed.versions(program)}, reverse=True)

    def downloadable(self, installed: Installed) -> tuple[str, ...]:
        """Return the newest releases that can be downloaded; empty if none can."""
        cache = self._cache.for_platform(installed.platform)
        published = published_versions(cache)
        if published is None:
            return ()
        # A mirror with only other releases may still have one that a user names.
        available = tuple(map(str, self.available(installed, "etcd")))
        return published or available or cache.downloadable_versions()

    def keep_cached(self, installed: Installed) -> None:
        """Keep the panel's copies of the machine's releases, for new members."""
        cache = self._cache.for_platform(installed.platform)
        for version in installed.versions("etcd"):
            cache.mark_used(version)

    def ensure(
        self,
        version: str,
        program: str = "etcd",
        progress: ProgressCallback = _ignore,
        stop: StopCheck = _never,
    ) -> None:
        """Upload a program that the machine lacks; return early on `stop()`."""
        wanted, installed = _parse_version(version), self.installed()
        if wanted not in installed.versions(program):
            self._upload(installed.platform, wanted, program, progress, stop)

    def provide_any(self, stop: StopCheck) -> str:
        """Return a version of etcd on the machine; "" if one needs a download first."""
        installed = self.installed()
        if not installed.versions("etcd"):
            for version in self.available(installed, "etcd")[:1]:
                self._upload(installed.platform, version, "etcd", _ignore, stop)
                installed = self.installed()
        return str(max(installed.versions("etcd"), default=""))

    def repair(self, version: str) -> None:
        """Upload an etcd that is missing or damaged."""
        platform = self.installed().platform
        self._upload(platform, _parse_version(version), "etcd", _ignore, _never)

    def provide_tool(self, program: str, version: str, stop: StopCheck) -> str:
        """Return the path of an etcdutl or etcdctl that suits members of `version`."""
        installed, own = self.installed(), _parse_version(version)
        available = self.available(installed, program)
        suitable = own if own >= FIRST_WITH_BUMP else NEWEST
        chosen = suitable if suitable in available else next(iter(available), suitable)
        if chosen not in installed.versions(program):
            self._upload(installed.platform, chosen, program, _ignore, stop)
        if stop():
            raise restore_stopped_error()
        return program_path(str(chosen), program)

    def _local(self, platform: Platform, program: str) -> dict[Version, Path]:
        cache = self._cache.for_platform(platform)
        return find_programs(program, cache, self._extra_dirs)

    def _upload(
        self,
        platform: Platform,
        version: Version,
        program: str,
        progress: ProgressCallback,
        stop: StopCheck,
    ) -> None:
        file = self._obtain(platform, version, program, progress, stop)
        if file is None:
            return
        values = {
            "version": str(version),
            "program": program,
            "version_argument": "--version" if program == "etcd" else "version",
        }
        transfer = upload_of(file, progress, stop)
        with suppress(CommandCanceled):
            self._shell.run(_UPLOAD, values, timeout=_UPLOAD_SECONDS, transfer=transfer)

    def _obtain(
        self,
        platform: Platform,
        version: Version,
        program: str,
        progress: ProgressCallback,
        stop: StopCheck,
    ) -> Path | None:
        """Return the program on the panel's machine; None once `stop()` is true."""
        cache = self._cache.for_platform(platform)
        cache.mark_used(version)
        if file := self._local(platform, program).get(version):
            return file
        with _one_download(stop) as has_turn:
            if has_turn and version not in self._local(platform, program):
                self._check_downloads(cache, version, program)
                cache.fetch(version, progress, stop)
        file = self._local(platform, program).get(version)
        if file is None and not stop():
            raise _program_missing_error(platform, version, program)
        return file

    def _check_downloads(
        self, cache: ReleaseCache, version: Version, program: str
    ) -> None:
        if not cache.downloadable_versions():
            raise _program_missing_error(cache.platform, version, program)


def parse_installed(output: Output) -> Installed:
    programs: dict[str, frozenset[Version]] = {}
    for path in output.all("program"):
        folder, _, program = path.partition("/")
        if (version := Version.parse(folder)) and str(version) == folder:
            programs[program] = programs.get(program, frozenset()) | {version}
    return Installed(parse_platform("linux", output.one("architecture")), programs)


def upload_of(file: Path, progress: ProgressCallback, stop: StopCheck) -> Transfer:
    """Return a transfer that reports its progress in bytes."""

    def report(sent: int) -> None:
        total = file.stat().st_size
        numbers = {"current": min(sent, total), "total": total}
        progress({**numbers, "unit": "bytes", "status": "Uploading"})

    return Transfer(upload=file, progress=report, stop=stop)


@contextmanager
def _one_download(stop: StopCheck) -> Iterator[bool]:
    """Wait until no other thread downloads; yield False once `stop()` is true."""
    while not _download_lock.acquire(timeout=_STOP_SECONDS):
        if stop():
            yield False
            return
    try:
        yield True
    finally:
        _download_lock.release()


def _parse_version(text: str) -> Version:
    version = Version.parse(text)
    if version is None:
        raise BackendError(
            say("“{version}” is not an etcd version.", version=text[:100]),
            code="release_not_found",
            advice=say("Choose another version."),
        )
    return version


def _program_missing_error(
    platform: Platform, version: Version, program: str
) -> BackendError:
    return BackendError(
        say(
            "The panel has no {program} {version} for {platform} and cannot download "
            "it.",
            program=program,
            version=str(version),
            platform=str(platform),
        ),
        code="no_etcd_binary",
        advice=say(
            "Unpack that release on the panel's machine and add its folder to "
            "ETCDPANEL_ETCD_DIRS, or set ETCDPANEL_ETCD_RELEASES to a mirror."
        ),
    )
