"""Test the permissions for a bucket, and leave no file there."""

from contextlib import suppress

import obstore
from obstore import exceptions as obstore_errors

from clusters.backups.destination_errors import translate_store_errors
from clusters.backups.object_stores import open_bucket_store
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets

_TEST_FILE = "etcdpanel-test"


def require_bucket_access(
    location: DestinationAddress, secrets: DestinationSecrets, *, checksums: bool
) -> None:
    """Raise BackendError unless files can be listed, written and deleted."""
    store = open_bucket_store(location, secrets, checksums=checksums, for_uploads=False)

    def delete() -> None:
        with suppress(obstore_errors.NotFoundError, FileNotFoundError):
            obstore.delete(store, _TEST_FILE)

    with translate_store_errors(location, secrets):
        next(iter(obstore.list(store, chunk_size=1)), None)
        delete()  # first, so that nothing is written that could not be deleted
        obstore.put(store, _TEST_FILE, b"")
        delete()
