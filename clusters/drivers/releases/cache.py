"""Cache of downloaded etcd releases: `releases/3.6.17/etcd` in the panel's home.

All members on this machine share them. Releases for other platforms, which the panel
uploads to machines, are in `releases/linux-arm64/3.6.17/`. A release is installed by
one atomic rename, so concurrent or interrupted downloads are harmless. A release unused
for a day is removed, unless it has the file `.keep`, which `make etcd` adds.
"""

import copy
import hashlib
import os
import re
import secrets
import shutil
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Self

from clusters.core.errors import BackendError
from clusters.core.etcd.releases import MINOR_RELEASES, Version
from clusters.core.text import quote, say
from clusters.disk import (
    exists,
    list_subfolders,
    make_folder,
    read_json,
    sync_folder,
    sync_tree,
    translate_os_errors,
)
from clusters.drivers import fence
from clusters.drivers.base import ProgressCallback, StopCheck
from clusters.drivers.releases.archive import ArchiveError, unpack
from clusters.drivers.releases.binaries import get_binary_version, read_architecture
from clusters.drivers.releases.download import (
    STALL_SECONDS,
    Chunk,
    RemoteFileNotFoundError,
    stream_download,
)
from clusters.drivers.releases.platforms import Platform, local_platform

UNUSED_SECONDS = 24 * 3600
_CHECKSUM_FILE = "SHA256SUMS"
_MAX_CHECKSUM_FILE_BYTES = 1024**2
# Real archives are under 40 MB.
_MAX_ARCHIVE_BYTES = 200 * 1024**2
# Minimum interval between calls of `progress`.
_TICK_SECONDS = 0.5
_CHECK_ADDRESS_ADVICE = say(
    "Check the address in ETCDPANEL_ETCD_RELEASES, then try again."
)


class ReleaseCache:
    """The releases in one panel home; an empty `address` disables downloads."""

    def __init__(
        self, home: Path, address: str, stall_seconds: float = STALL_SECONDS
    ) -> None:
        self._folder = home.absolute() / "releases"
        self._hosts = home.absolute() / "hosts"
        self._address = address
        self._stall_seconds = stall_seconds
        self._foreign: Platform | None = None

    @property
    def platform(self) -> Platform:
        return self._foreign or local_platform()

    @property
    def address(self) -> str:
        return self._address

    @property
    def folder(self) -> Path:
        return self._folder

    def for_platform(self, platform: Platform) -> Self:
        """Return the cache of another machine's platform, which may be this one."""
        if platform == self.platform:
            return self
        other = copy.copy(self)
        other._folder = self._folder / str(platform)  # noqa: SLF001 (the same class)
        other._foreign = platform  # noqa: SLF001
        return other

    def folders(self) -> tuple[Path, ...]:
        """Return the release folders; each holds an etcd unless it was damaged."""
        return tuple(self._folder / name for name in self._names())

    def downloadable_versions(self) -> tuple[str, ...]:
        """Return the latest release of each minor version, newest first.

        Empty if downloads are disabled or this platform has no archives.
        """
        if not self._address or self.platform.archive_suffix is None:
            return ()
        return tuple(
            str(MINOR_RELEASES[line].newest)
            for line in sorted(MINOR_RELEASES, reverse=True)
        )

    def is_published(self, version: Version, stop: StopCheck) -> bool:
        """Return whether the server lists the release for this platform.

        Raises BackendError if the server cannot be reached.
        """
        name = f"etcd-v{version}-{self.platform.archive_suffix}"
        try:
            return bool(self._get_published_checksum(version, name, stop))
        except BackendError as error:
            if error.code in {"release_not_found", "release_wrong_platform"}:
                return False
            raise

    def mark_used(self, version: Version) -> None:
        """Mark a release as used, so that it is kept for another day."""
        with suppress(OSError):
            os.utime(self._folder / str(version))

    def fetch(
        self, version: Version, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Download and install a release. Return early once `stop()` is true."""
        if not self._address:
            raise _downloads_disabled_error(version)
        suffix = self.platform.archive_suffix
        if suffix is None:
            raise _no_archive_error(version, self.platform)
        archive_folder = f"etcd-v{version}-{suffix.partition('.')[0]}"
        name = f"etcd-v{version}-{suffix}"
        with translate_os_errors(self._folder), self._staging_folder() as staging:
            expected = self._get_published_checksum(version, name, stop)
            archive = staging / name
            actual = self._download(version, archive, progress, stop)
            if stop():
                return
            if actual != expected:
                raise _checksum_mismatch_error(self._url(version, name))
            self._unpack(archive, archive_folder, staging)
            archive.unlink()
            if not self._is_intact(staging, version):
                url = self._url(version, name)
                if self._foreign:
                    raise _no_archive_error(version, self._foreign)
                raise _not_runnable_error(version, url)
            sync_tree(staging)  # members must start from it after a power loss
            self._install(staging, version)

    def remove_unused(self) -> None:
        """Delete releases that no member uses and nobody has requested for a day."""
        with suppress(OSError):
            self._remove_stale_staging()
            for name in self._names():
                folder = self._folder / name
                is_kept = exists(folder / ".keep")
                if not is_kept and _is_stale(folder) and not self._is_in_use(name):
                    self._remove(folder)
            for folder in self._folder.glob("linux-*"):
                platform = Platform(*folder.name.split("-", 1))
                if platform != self.platform:
                    self.for_platform(platform).remove_unused()

    def _is_intact(self, folder: Path, version: Version) -> bool:
        """Run the folder's etcd or, for another platform, read its header."""
        if self._foreign:
            return read_architecture(folder / "etcd") == self._foreign.architecture
        return get_binary_version(folder / "etcd") == version

    def _remove(self, folder: Path) -> None:
        """Rename first and check again: the release may just have been requested."""
        temporary = self._temporary_path()
        folder.rename(temporary)
        if _is_stale(temporary) and not self._is_in_use(folder.name):
            shutil.rmtree(temporary, ignore_errors=True)
        else:
            temporary.rename(folder)

    def _is_in_use(self, name: str) -> bool:
        """Return whether any member uses the release; unreadable metadata counts."""
        try:
            return not self._foreign and any(
                read_json(metadata_file).get("version", name) == name
                for instances in list_subfolders(self._hosts, "instances")
                for instance in instances.iterdir()
                if exists(metadata_file := instance / "launch.json")
            )
        except OSError:
            return True

    def _names(self) -> list[str]:
        try:
            found = [path.name for path in self._folder.iterdir()]
        except OSError:
            return []
        return sorted(n for n in found if str(Version.parse(n)) == n)

    def _url(self, version: Version, name: str) -> str:
        return f"{self._address}/v{version}/{name}"

    def _get_published_checksum(
        self, version: Version, name: str, stop: StopCheck
    ) -> str:
        """Return the archive's checksum; if unlisted, this platform is unsupported."""
        url = self._url(version, _CHECKSUM_FILE)
        chunks = stream_download(
            url, _MAX_CHECKSUM_FILE_BYTES, stop, self._stall_seconds
        )
        try:
            text = b"".join(p.content for p in chunks).decode("utf-8", "replace")
        except RemoteFileNotFoundError as error:
            raise _no_release_error(version, self._address) from error
        line = rf"^([0-9a-fA-F]{{64}}) [ *]{re.escape(name)}\s*$"
        found = re.search(line, text, re.MULTILINE)
        if found is None and not stop():
            raise (
                _no_archive_error(version, self.platform)
                if f"etcd-v{version}" in text
                else _invalid_checksums_error(url)
            )
        return found[1].lower() if found else ""

    def _download(
        self,
        version: Version,
        archive: Path,
        progress: ProgressCallback,
        stop: StopCheck,
    ) -> str:
        """Download the archive and return its SHA-256."""
        url = self._url(version, archive.name)
        chunks = stream_download(url, _MAX_ARCHIVE_BYTES, stop, self._stall_seconds)
        digest = hashlib.sha256()
        try:
            with archive.open("xb") as file:
                for content in _with_progress(chunks, progress):
                    file.write(content)
                    digest.update(content)
        except RemoteFileNotFoundError as error:
            raise _no_archive_error(version, self.platform) from error
        return digest.hexdigest()

    def _unpack(self, archive: Path, archive_folder: str, staging: Path) -> None:
        try:
            unpack(archive, archive_folder, staging)
        except ArchiveError as error:
            raise BackendError(
                say(
                    "{name} is not an archive of etcd: {reason}.",
                    name=archive.name,
                    reason=quote(str(error)),
                ),
                code="release_invalid",
                advice=_CHECK_ADDRESS_ADVICE,
            ) from error

    def _install(self, staging: Path, version: Version) -> None:
        """Move the release into place, keeping an existing one unless it is damaged."""
        target = self._folder / str(version)
        fence.check()
        try:
            staging.rename(target)
        except OSError:
            if not self._is_intact(target, version):
                target.rename(self._temporary_path())
                staging.rename(target)
        sync_folder(self._folder)

    @contextmanager
    def _staging_folder(self) -> Iterator[Path]:
        make_folder(self._folder)
        staging = self._temporary_path()
        staging.mkdir(mode=0o700)
        try:
            yield staging
        finally:
            shutil.rmtree(staging, ignore_errors=True)

    def _temporary_path(self) -> Path:
        """Return a path that is not listed as a release and is cleaned up later."""
        return self._folder / f".new-{secrets.token_hex(8)}"

    def _remove_stale_staging(self) -> None:
        for staging in self._folder.glob(".new-*"):
            if _is_stale(staging):
                shutil.rmtree(staging, ignore_errors=True)


def _is_stale(folder: Path) -> bool:
    return time.time() - folder.stat().st_mtime > UNUSED_SECONDS


def archive_suffix() -> str | None:
    """Return the archive name suffix for this machine; None if unsupported."""
    return local_platform().archive_suffix


def _with_progress(
    chunks: Iterable[Chunk], progress: ProgressCallback
) -> Iterator[bytes]:
    """Yield the chunks' bytes while reporting progress."""
    size, reported_at = 0, 0.0
    for chunk in chunks:
        yield chunk.content
        size += len(chunk.content)
        if size == chunk.total or time.monotonic() - reported_at > _TICK_SECONDS:
            reported_at = time.monotonic()
            numbers = {"current": size, "total": chunk.total}
            progress({**numbers, "unit": "bytes", "status": "Downloading"})


def _downloads_disabled_error(version: Version) -> BackendError:
    return BackendError(
        say(
            "etcd {version} is not on this machine, and downloads are disabled.",
            version=str(version),
        ),
        code="releases_turned_off",
        advice=say(
            "Install it, or set ETCDPANEL_ETCD_RELEASES to an address with etcd's "
            "releases."
        ),
    )


def _no_release_error(version: Version, address: str) -> BackendError:
    return BackendError(
        say("There is no etcd {version} at {url}.", version=str(version), url=address),
        code="release_not_found",
        advice=say("Choose another version."),
    )


def _no_archive_error(version: Version, platform: Platform) -> BackendError:
    return BackendError(
        say(
            "etcd {version} is not available for {system} on {processor}.",
            version=str(version),
            system=platform.system.capitalize(),
            processor=platform.architecture,
        ),
        code="release_wrong_platform",
        advice=say("Choose another version, or build and install this one yourself."),
    )


def _invalid_checksums_error(url: str) -> BackendError:
    return BackendError(
        say("{url} is not an etcd checksum list.", url=url),
        code="release_invalid",
        advice=_CHECK_ADDRESS_ADVICE,
    )


def _checksum_mismatch_error(url: str) -> BackendError:
    return BackendError(
        say("{url} does not have the published checksum, so it is not used.", url=url),
        code="release_damaged",
        advice=_CHECK_ADDRESS_ADVICE,
    )


def _not_runnable_error(version: Version, url: str) -> BackendError:
    return BackendError(
        say(
            "The etcd of {url} does not run here as etcd {version}.",
            url=url,
            version=str(version),
        ),
        code="release_invalid",
        advice=say(
            "The panel's data folder may be on a file system mounted with noexec."
        ),
    )
