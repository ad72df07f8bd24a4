"""List the files of a bucket, whatever other programs have stored beside them.

The client fails a whole page of a listing if one name in it has an empty part, a part
`.` or `..`, or a control character. S3 and Azure allow such names.
"""

import re
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, suppress
from itertools import chain
from typing import TYPE_CHECKING

import obstore

from clusters.backups.destination_errors import InvalidNameError
from clusters.backups.object_stores import ListedFile, Store
from clusters.core.backups.change_log import SEGMENT_FOLDER
from clusters.core.backups.panel_archives import FOLDER_PREFIX

if TYPE_CHECKING:
    from obstore import ObjectMeta

_OWN_FOLDER = re.compile(rf"({FOLDER_PREFIX})?[0-9a-f-]{{36}}(/{SEGMENT_FOLDER})?")
# Sorts after `.`, `/` and the control characters, and before the panel's names.
_BEFORE_OWN_NAMES = "0"


def list_bucket_files(
    store: Store,
    translate_errors: Callable[[], AbstractContextManager[None]],
    folder: str = "",
) -> dict[str, ListedFile]:
    """List a folder with its subfolders, by path. Files of others may be left out.

    Buckets charge for each request, so one listing of everything comes first. Raise
    InvalidNameError if no narrower one avoids a name that the client cannot read.
    """
    prefix = folder or None
    for offset in (None, f"{folder}/{_BEFORE_OWN_NAMES}".lstrip("/")):
        with suppress(InvalidNameError), translate_errors():
            pages = obstore.list(store, prefix, offset=offset)
            return _by_path(chain.from_iterable(pages))
    with translate_errors():
        level = obstore.list_with_delimiter(store, prefix)
    found = _by_path(level["objects"])
    for subfolder in filter(_OWN_FOLDER.fullmatch, level["common_prefixes"]):
        found |= list_bucket_files(store, translate_errors, subfolder)
    return found


def _by_path(entries: Iterable[ObjectMeta]) -> dict[str, ListedFile]:
    return {
        entry["path"]: ListedFile(entry["last_modified"], entry["size"])
        for entry in entries
    }
