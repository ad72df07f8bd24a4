"""Offline validation of backup destinations."""

import pytest

from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
    destination_problems,
)
from tests.support.backups.destination_requests import destination_request

pytestmark = pytest.mark.quick

KEY = {"access_key": "id", "secret_key": "secret"}


def problems(name="offsite", address="/mnt/nas", passphrase="", **fields):
    names = ("access_key", "secret_key")
    secrets = {n: fields.pop(n) for n in names if n in fields}
    request = destination_request(
        name=name,
        where=DestinationAddress(address=address, **fields),
        secrets=DestinationSecrets(passphrase=passphrase, **secrets),
    )
    return {(problem.field, problem.code) for problem in destination_problems(request)}


@pytest.mark.parametrize(
    ("address", "extra_fields"),
    [
        ("/mnt/nas/etcd copies", {}),
        ("s3://backups", KEY),
        ("s3://backups/etcd/prod", {**KEY, "region": "eu-central-1"}),
        ("s3://backups", {**KEY, "endpoint": "https://s3.example.com:9000"}),
    ],
)
def test_common_destinations_are_accepted(address, extra_fields):
    assert problems(address=address, **extra_fields) == set()


@pytest.mark.parametrize(
    ("address", "code"),
    [
        ("", "address_invalid"),
        ("nas", "address_invalid"),
        ("/", "address_invalid"),
        ("/mnt/../etc", "address_invalid"),
        ("/mnt/\n", "address_invalid"),
        ("https://example.com/bucket", "address_invalid"),
        ("s3://", "bucket_invalid"),
        ("s3://UPPER", "bucket_invalid"),
        ("s3://backups/a//b", "folder_invalid"),
        ("s3://backups/../b", "folder_invalid"),
        ("s3://backups/a?b", "folder_invalid"),
    ],
)
def test_invalid_address_is_rejected(address, code):
    extra_fields = KEY if address.startswith("s3://") else {}
    assert problems(address=address, **extra_fields) == {("address", code)}


@pytest.mark.parametrize(
    ("extra_fields", "wrong"),
    [
        ({"secret_key": ""}, ("secret_key", "key_missing")),
        ({"access_key": "a b"}, ("access_key", "key_invalid")),
        ({"endpoint": "http://169.254.169.254"}, ("endpoint", "endpoint_invalid")),
        ({"endpoint": "ftp://a"}, ("endpoint", "endpoint_invalid")),
        ({"region": "Eu West"}, ("region", "region_invalid")),
        ({"ca": "hello"}, ("ca", "ca_invalid")),
        ({"passphrase": "short"}, ("passphrase", "passphrase_short")),
        ({"name": "Off Site"}, ("name", "name_invalid")),
    ],
)
def test_error_is_reported_on_its_field(extra_fields, wrong):
    assert problems(**{"address": "s3://backups", **KEY, **extra_fields}) == {wrong}


def test_folder_rejects_bucket_settings():
    extra_fields = {"endpoint": "http://127.0.0.1:1", "region": "x"}
    assert problems(**extra_fields) == {
        ("endpoint", "only_for_buckets"),
        ("region", "only_for_buckets"),
    }


def test_bucket_goes_into_the_path_or_the_hostname():
    where = DestinationAddress(address="s3://b/c/d", endpoint="https://s3.example.com/")
    assert (where.bucket, where.prefix) == ("b", "c/d")
    assert where.server == "https://s3.example.com"
    where = DestinationAddress(
        address="s3://bee", region="eu-west-1", virtual_host=True
    )
    assert where.server == "https://bee.s3.eu-west-1.amazonaws.com"
