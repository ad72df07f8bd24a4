"""Objects of other programs, with names that the client cannot read.

The test bed's S3 server stores its objects as paths and cannot have such names, so a
stand-in lists them as S3 does.
"""

from contextlib import contextmanager
from urllib.parse import parse_qsl, urlsplit

import pytest

from clusters.backups.bucket_access import require_bucket_access
from clusters.backups.repairable_destination import RepairableDestination
from clusters.core.errors import BackendError, Unavailable
from tests.backups.test_destination_errors import fake_s3
from tests.support.backups.s3 import KEY, bucket_at

UUID = "0d5b8a52-0000-4000-8000-000000000000"
SNAPSHOT = f"{UUID}/2026-12-18T14-00-00Z-r1"
COPIES = [
    *(f"{SNAPSHOT}.db", f"{SNAPSHOT}.json", f"{UUID}/changes/segment"),
    f"panel-{UUID}/000001-2026-12-18T14-00-00Z.archive",
]
OBJECT = (
    "<Contents><Key>{}</Key><Size>1</Size>"
    "<LastModified>2026-12-18T14:00:00.000Z</LastModified></Contents>"
)


@contextmanager
def bucket(folder, *others):
    """Yield a destination with the copies and other objects, and its listings."""
    root, listings = folder and f"{folder}/", []
    keys = sorted(root + name for name in (*COPIES, "etcdpanel.json", *others))

    def answer(_method, path):
        query = dict(parse_qsl(urlsplit(path).query))
        if "list-type" not in query:
            return 200, b""
        listings.append(query)
        prefix, entries = query.get("prefix", ""), {}
        for key in keys:
            head, slash, _ = key.removeprefix(prefix).partition("/")
            if not key.startswith(prefix) or key <= query.get("start-after", ""):
                continue
            common = (
                f"<CommonPrefixes><Prefix>{prefix}{head}/</Prefix></CommonPrefixes>"
            )
            entries[
                common if slash and "delimiter" in query else OBJECT.format(key)
            ] = 0
        return (
            200,
            f"<ListBucketResult>{''.join(sorted(entries))}</ListBucketResult>".encode(),
        )

    with fake_s3(answer) as url:
        yield bucket_at(url, folder), listings


@pytest.mark.parametrize("folder", ["", "etcd"])
@pytest.mark.parametrize(
    ("others", "requests"),
    [
        (("logs/app.log",), 1),
        (("./snapshot.db", "../a", "//old.db"), 2),
        (("logs//app.log", "logs/./b", "other/a"), 5),
        ((f"{UUID}//a", "logs//app.log"), 6),
        ((f"{UUID}/changes/./a",), 9),
    ],
)
def test_the_copies_are_listed_beside_odd_names(folder, others, requests):
    with bucket(folder, *others) as (location, listings):
        found = RepairableDestination(location, KEY).list_copies()

    assert found == sorted(COPIES)
    assert len(listings) == requests


def test_an_odd_name_does_not_fail_the_test_of_a_new_destination():
    with bucket("etcd", "/old.db") as (location, _):
        require_bucket_access(location, KEY, checksums=False, is_set_up=False)


def test_a_name_that_cannot_be_avoided_is_named_with_advice():
    with (
        bucket("etcd", "./status code: 403", "logs//app.log") as (location, _),
        pytest.raises(BackendError) as refused,
    ):
        RepairableDestination(location, KEY).keys()

    assert refused.value.code == "place_name_invalid"
    assert not isinstance(refused.value, Unavailable)
    assert "“etcd/./”" in str(refused.value.text)
    assert "Rename that object" in str(refused.value.advice)
