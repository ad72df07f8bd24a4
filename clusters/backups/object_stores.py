"""Object store clients for S3, Azure Blob Storage and folders, and folder access."""

import os
import stat
import threading
import uuid
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import takewhile
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, NamedTuple
from urllib.parse import urlsplit
from urllib.request import getproxies_environment

from obstore.store import AzureStore, LocalStore, S3Store

from clusters import disk
from clusters.backups.destination_errors import translate_store_errors
from clusters.backups.machine_identity import (
    VARIABLES,
    IdentitySource,
    find_identity_source,
)
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.backups.panel_archives import FOLDER_PREFIX
from clusters.core.errors import BackendError
from clusters.core.text import join_sentences, say
from clusters.disk import translate_os_errors, write_durably
from clusters.etcd.host_names import resolved_address_problem

# The client's read timeout runs from the start of a request to the head of the
# response, and then between chunks. Sending does not reset it, so for an upload it
# limits the time for a whole part.
READ_TIMEOUT = timedelta(seconds=30)
UPLOAD_TIMEOUT = timedelta(minutes=15)
# A short outage should cost one part, not the whole upload.
UPLOAD_RETRIES = 10
CHUNK_BYTES = 1 << 20
_RETRIES = 2
_OTHER_USERS = stat.S_IRWXG | stat.S_IRWXO
_LOCAL_HOSTS = "localhost,127.0.0.0/8,::1,169.254.0.0/16"
_ALL_HOSTS = "*,0.0.0.0/0,::/0"
_environment_lock = threading.Lock()

Store = S3Store | AzureStore | LocalStore


def open_bucket_store(
    location: DestinationAddress,
    secrets: DestinationSecrets,
    *,
    checksums: bool,
    for_uploads: bool,
) -> S3Store | AzureStore:
    """Return a client that uses only the destination's choice of credentials.

    With the machine's identity, it renews them before any request, including each part
    of an upload, once they have less than five minutes left.
    """
    _require_allowed_server(location.server)
    options = _client_options(location, for_uploads=for_uploads)
    source = find_identity_source(location) if location.machine_identity else None
    if source:
        if source.problem:
            raise source.unavailable_error(source.problem)
        with _environment_lock:
            options |= _proxy_options(source)
    arguments: Any = {
        "prefix": location.prefix or None,
        "client_options": options,
        "retry_config": _retry_config(for_uploads=for_uploads),
    }
    with (
        translate_store_errors(location, secrets),
        _environment_lock,
        _without_stray_variables(),
    ):
        if location.is_azure:
            config: Any = {
                "endpoint": location.server,
                "account_name": location.account,
                **(source.config if source else _azure_key(secrets)),
            }
            return AzureStore(location.bucket, config=config, **arguments)
        config = _s3_config(location, checksums=checksums)
        if source:
            config |= source.config
        else:
            arguments["credential_provider"] = lambda: _s3_key(secrets)
        return S3Store(location.bucket, config=config, **arguments)


def _require_allowed_server(url: str) -> None:
    if problem := resolved_address_problem(urlsplit(url).hostname or ""):
        text = say("The host name in {url} resolves to a forbidden address.", url=url)
        raise BackendError(
            join_sentences(text, problem),
            code="place_not_allowed",
            advice=say("Correct the name or its DNS record."),
        )


def _s3_config(location: DestinationAddress, *, checksums: bool) -> dict[str, object]:
    config: dict[str, object] = {
        "endpoint": location.server,
        "region": location.home_region,
        "virtual_hosted_style_request": location.virtual_host,
        "disable_bulk_delete": True,  # not every server supports it
    }
    if checksums:  # buckets with Object Lock require them
        config["checksum_algorithm"] = "SHA256"
    return config


def _s3_key(secrets: DestinationSecrets) -> dict[str, str | None]:
    return {
        "access_key_id": secrets.access_key,
        "secret_access_key": secrets.secret_key,
        "token": None,
        "expires_at": None,
    }


def _azure_key(secrets: DestinationSecrets) -> dict[str, str]:
    """Name the type too, or the client would prefer a workload identity to a SAS."""
    if secrets.sas_token:
        return {"credential_type": "sas_token", "sas_key": secrets.sas_token}
    return {"credential_type": "access_key", "account_key": secrets.secret_key}


def _client_options(
    location: DestinationAddress, *, for_uploads: bool
) -> dict[str, object]:
    options: dict[str, object] = {
        "allow_http": location.server.startswith("http://"),
        "connect_timeout": timedelta(seconds=30 if for_uploads else 5),
        "read_timeout": UPLOAD_TIMEOUT if for_uploads else READ_TIMEOUT,
        "timeout": timedelta(days=1),
    }
    if location.ca:
        options["root_certificate"] = location.ca
    return options


def _retry_config(*, for_uploads: bool) -> dict[str, object]:
    if not for_uploads:
        return {"max_retries": _RETRIES, "retry_timeout": timedelta(minutes=1)}
    return {
        "max_retries": UPLOAD_RETRIES,
        # A retry reuses the signature, whose credentials may have only five minutes
        # left. The last retry begins up to 15 s after this limit.
        "retry_timeout": timedelta(minutes=4),
        "backoff": {"init_backoff": timedelta(seconds=1)},
    }


def _proxy_options(source: IdentitySource) -> dict[str, str]:
    """Keep unencrypted requests away from the environment's proxy.

    It would see the tokens, and a metadata service would answer with the proxy's own
    identity. The client ignores the environment only if it is given a proxy.
    """
    proxies = getproxies_environment()
    if proxy := proxies.get("https") or proxies.get("all"):
        service = urlsplit(source.url)
        plain_host = service.hostname if service.scheme == "http" else None
        direct = filter(None, (_LOCAL_HOSTS, plain_host, proxies.get("no")))
        return {"proxy_url": proxy, "proxy_excludes": ",".join(direct)}
    if proxy := proxies.get("http"):
        return {"proxy_url": proxy, "proxy_excludes": _ALL_HOSTS}
    return {}


@contextmanager
def _without_stray_variables() -> Iterator[None]:
    """Hide AWS_* and AZURE_* variables, some of which override a client's arguments.

    Those of the machine's identity override nothing, unless they are empty. They stay,
    because another thread may be reading them or starting a process.
    """
    hidden = {
        name: os.environ.pop(name)
        for name, value in os.environ.copy().items()
        if name.startswith(("AWS_", "AZURE_"))
        and not (name in VARIABLES and value.strip())
    }
    try:
        yield
    finally:
        os.environ.update(hidden)


def open_folder_store(location: DestinationAddress) -> LocalStore:
    with translate_os_errors(Path(location.address)):
        is_folder = disk.is_dir(Path(location.address))
    if not is_folder:
        raise BackendError(
            say(
                "{path} is not a folder on the panel's machine.", path=location.address
            ),
            code="folder_missing",
            advice=say("Create it, or mount its disk."),
        )
    with (
        translate_os_errors(Path(location.address)),
        TemporaryFile(dir=location.address),
    ):
        pass  # the client retries forever where no file can be created
    with translate_store_errors():
        return LocalStore(location.address)


def read_folder_file(path: Path, offset: int) -> Iterator[bytes]:
    """Read in large chunks; obstore would switch threads for every 8 KiB."""
    with path.open("rb") as file:
        file.seek(offset)
        while chunk := file.read(CHUNK_BYTES):
            yield chunk


def write_folder_file(path: Path, chunks: Iterable[bytes]) -> int:
    """Write a private file atomically, and return its size.

    Unlike obstore, it starts flushing while the chunks arrive.
    """
    for folder in reversed(list(takewhile(lambda one: not one.exists(), path.parents))):
        folder.mkdir(mode=0o700, exist_ok=True)
    part = path.with_name(f"{path.name}#{uuid.uuid4().int % 10**9}")
    try:
        with open(part, "xb", opener=partial(os.open, mode=0o600)) as file:
            size = write_durably(file, chunks)
        part.replace(path)
    finally:
        part.unlink(missing_ok=True)
    return size


def make_private(root: Path, names: Iterable[str]) -> None:
    """Take all access from other users: to the files, and to the panel's folders.

    `root` stays as it is, and so does what a link points to. Some file systems have no
    modes, or refuse to change them.
    """
    paths = {Path(name) for name in names}
    for path in list(paths):
        if _is_uuid(path.parts[0].removeprefix(FOLDER_PREFIX)):
            paths.update(path.parents[:-1])
    for path in paths:
        with suppress(OSError):
            mode = (root / path).lstat().st_mode
            is_open = mode & _OTHER_USERS
            if is_open and not any(
                (root / one).is_symlink() for one in (path, *path.parents[:-1])
            ):
                (root / path).chmod(stat.S_IMODE(mode) & ~_OTHER_USERS)


class ListedFile(NamedTuple):
    """What a listing shows of a file."""

    modified: datetime
    size: int


def list_folder_files(root: Path) -> dict[str, ListedFile]:
    """List the files one level below `root`, by FOLDER/NAME.

    The client's own listing walks the whole disk, fails at lost+found, and hides
    unfinished files.
    """
    found: dict[str, ListedFile] = {}
    with translate_os_errors(root):
        folders = list(root.iterdir())
    for folder in folders:
        try:
            with translate_os_errors(folder):
                found.update(_files_in(folder))
        except BackendError:
            # The copies of a cluster or of the panel must not count as gone.
            if _is_uuid(folder.name.removeprefix(FOLDER_PREFIX)):
                raise
    return found


def _files_in(folder: Path) -> Iterator[tuple[str, ListedFile]]:
    if not disk.is_dir(folder):
        return
    for file in folder.iterdir():
        with suppress(FileNotFoundError):  # deleted meanwhile
            found = file.stat()
            modified = datetime.fromtimestamp(found.st_mtime, UTC)
            yield f"{folder.name}/{file.name}", ListedFile(modified, found.st_size)


def _is_uuid(name: str) -> bool:
    try:
        uuid.UUID(name)
    except ValueError:
        return False
    return True
