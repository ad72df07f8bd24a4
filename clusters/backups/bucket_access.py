"""Test the permissions for a bucket, and leave no file there."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial

import obstore
from obstore import exceptions as obstore_errors

from clusters.backups.destination_errors import translate_store_errors
from clusters.backups.object_stores import open_bucket_store
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.core.errors import BackendError
from clusters.core.text import NOTHING, Text, join_sentences, say

_TEST_FILE = "etcdpanel-test"
_REFUSED = "place_refused"
_UNTESTED = say("To add it without this test, use etcdpanel destination add.")


def require_bucket_access(
    location: DestinationAddress,
    secrets: DestinationSecrets,
    *,
    checksums: bool,
    is_set_up: bool,
) -> None:
    """Raise BackendError unless files can be listed, written and deleted.

    If it `is_set_up`, its copies can be restored without space or the right to write.
    """
    store = open_bucket_store(location, secrets, checksums=checksums, for_uploads=False)
    testing = partial(_explain_refusal, location, secrets)

    def delete() -> None:
        with (
            testing(say("The test could not delete a file."), _UNTESTED),
            suppress(obstore_errors.NotFoundError, FileNotFoundError),
        ):
            obstore.delete(store, _TEST_FILE)

    with testing(say("The test could not list the files."), NOTHING):
        # Below its own name, where no other program's file can fail the listing.
        next(iter(obstore.list(store, _TEST_FILE, chunk_size=1)), None)
    try:
        delete()  # first, so that nothing is written that could not be deleted
        with testing(say("The test could not write a file."), _UNTESTED):
            obstore.put(store, _TEST_FILE, b"")
        delete()
    except BackendError as error:
        if not (is_set_up and error.code in {_REFUSED, "place_full"}):
            raise


@contextmanager
def _explain_refusal(
    location: DestinationAddress, secrets: DestinationSecrets, what: Text, advice: Text
) -> Iterator[None]:
    try:
        with translate_store_errors(location, secrets):
            yield
    except BackendError as error:
        if error.code != _REFUSED:
            raise
        raise BackendError(
            join_sentences(what, error.text),
            code=error.code,
            advice=join_sentences(error.advice, advice),
        ) from None
