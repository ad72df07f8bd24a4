"""Object store clients for S3 buckets and folders, and folder listing."""

import os
import threading
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

from obstore.store import LocalStore, S3Store

from clusters.backups.destination_errors import translate_store_errors
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.backups.panel_archives import FOLDER_PREFIX
from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.disk import translate_os_errors

# The client's read timeout runs from the start of a request to the head of the
# response, and then between chunks. Sending does not reset it, so for an upload it
# limits the time for a whole part.
READ_TIMEOUT = timedelta(seconds=30)
UPLOAD_TIMEOUT = timedelta(minutes=15)
# A short outage should cost one part, not the whole upload.
UPLOAD_RETRIES = 10
_RETRIES = 2
_environment_lock = threading.Lock()


def open_bucket_store(
    location: DestinationAddress,
    secrets: DestinationSecrets,
    *,
    checksums: bool,
    for_uploads: bool,
) -> S3Store:
    """Return an S3 client that uses only this key, never a metadata service."""
    key: Any = {
        "access_key_id": secrets.access_key,
        "secret_access_key": secrets.secret_key,
        "token": None,
        "expires_at": None,
    }
    options: Any = {
        "allow_http": location.server.startswith("http://"),
        "connect_timeout": timedelta(seconds=30 if for_uploads else 5),
        "read_timeout": UPLOAD_TIMEOUT if for_uploads else READ_TIMEOUT,
        "timeout": timedelta(days=1),
    }
    if location.ca:
        options["root_certificate"] = location.ca
    config: Any = {
        "endpoint": location.server,
        "region": location.home_region,
        "virtual_hosted_style_request": location.virtual_host,
        "disable_bulk_delete": True,  # not every server supports it
    }
    if checksums:  # buckets with Object Lock require them
        config["checksum_algorithm"] = "SHA256"
    retries: Any = {"max_retries": _RETRIES, "retry_timeout": timedelta(minutes=1)}
    if for_uploads:
        retries = {
            "max_retries": UPLOAD_RETRIES,
            "retry_timeout": timedelta(minutes=5),  # a retry reuses the signature
            "backoff": {"init_backoff": timedelta(seconds=1)},
        }
    with translate_store_errors(), _environment_lock, _without_aws_variables():
        return S3Store(
            location.bucket,
            prefix=location.prefix or None,
            config=config,
            client_options=options,
            retry_config=retries,
            credential_provider=lambda: key,
        )


@contextmanager
def _without_aws_variables() -> Iterator[None]:
    """Hide AWS_* variables, some of which override a new client's arguments."""
    hidden = {n: os.environ.pop(n) for n in list(os.environ) if n.startswith("AWS_")}
    try:
        yield
    finally:
        os.environ.update(hidden)


def open_folder_store(location: DestinationAddress) -> LocalStore:
    if not Path(location.address).is_dir():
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


def list_folder_files(root: Path) -> dict[str, datetime]:
    """Map FOLDER/NAME to modification time for files one level below `root`.

    The client's own listing walks the whole disk, fails at lost+found, and hides
    unfinished files.
    """
    found: dict[str, datetime] = {}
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


def _files_in(folder: Path) -> Iterator[tuple[str, datetime]]:
    if not folder.is_dir():
        return
    for file in folder.iterdir():
        with suppress(FileNotFoundError):  # deleted meanwhile
            modified = datetime.fromtimestamp(file.stat().st_mtime, UTC)
            yield f"{folder.name}/{file.name}", modified


def _is_uuid(name: str) -> bool:
    try:
        uuid.UUID(name)
    except ValueError:
        return False
    return True
