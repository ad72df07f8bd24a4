"""Bucket addresses as consoles print them. Nothing here connects to anything."""

import pytest

from clusters.core.backups.bucket_addresses import parse_address
from clusters.core.backups.destinations import DestinationAddress
from clusters.core.errors import SpecError

pytestmark = pytest.mark.quick

EAST, WEST = "us-east-1", "eu-west-1"
AWS_EAST, AWS_WEST = f"s3.{EAST}.amazonaws.com", f"s3.{WEST}.amazonaws.com"
CONSOLE = "https://eu-west-1.console.aws.amazon.com/s3"
R2 = f"{'0a' * 16}.r2.cloudflarestorage.com"
OSS = "oss-cn-hangzhou.aliyuncs.com"
B2 = "s3.us-west-004.backblazeb2.com"
COS = "cos.ap-guangzhou.myqcloud.com"
SPACES = "fra1.digitaloceanspaces.com"


@pytest.mark.parametrize(
    ("address", "given", "server", "region"),
    [
        (" S3://bee/etcd/ ", {}, AWS_EAST, EAST),
        ("arn:aws:s3:::bee/etcd/*", {}, AWS_EAST, EAST),
        (
            "arn:aws-cn:s3:::bee/etcd",
            {"region": "cn-north-1"},
            "s3.cn-north-1.amazonaws.com.cn",
            "cn-north-1",
        ),
        (f"https://bee.{AWS_WEST}/etcd/", {}, f"bee.{AWS_WEST}", WEST),
        (f"https://{AWS_WEST}/bee/etcd", {}, AWS_WEST, WEST),
        (f"{CONSOLE}/buckets/bee?region={WEST}&prefix=etcd%2F", {}, AWS_WEST, WEST),
        (f"https://{R2}/bee/etcd", {}, R2, EAST),
        ("s3://bee/etcd", {"endpoint": f"https://{R2}/bee"}, R2, EAST),
        ("s3://bee/etcd", {"endpoint": B2}, B2, "us-west-004"),
        ("oss://bee/etcd", {"endpoint": OSS}, f"bee.{OSS}", "cn-hangzhou"),
        ("s3://bee/etcd", {"endpoint": f"bee.{OSS}"}, f"bee.{OSS}", "cn-hangzhou"),
        (f"bee.s3.{OSS}/etcd", {}, f"bee.s3.{OSS}", "cn-hangzhou"),
        (f"https://bee.{COS}/etcd", {}, f"bee.{COS}", "ap-guangzhou"),
        (f"https://bee.{SPACES}/etcd", {}, f"bee.{SPACES}", "fra1"),
        ("gs://bee/etcd", {}, "storage.googleapis.com", EAST),
        ("https://nas.test:9000/bee/etcd", {}, "nas.test:9000", EAST),
        ("https://bee.nas.test/etcd", {"virtual_host": True}, "bee.nas.test", EAST),
        ("s3://bee/etcd", {"endpoint": "https://nas.test/bee/"}, "nas.test", EAST),
        ("s3://bee/etcd", {"endpoint": "https://nas.test/s3"}, "nas.test/s3", EAST),
    ],
)
def test_an_address_is_read(address, given, server, region):
    where = parse_address(DestinationAddress(address=address, **given))
    assert (where.bucket, where.prefix) == ("bee", "etcd")
    assert (where.server, where.home_region) == (f"https://{server}", region)
    assert parse_address(where) == where


def test_a_bucket_name_with_a_dot_goes_into_the_path():
    where = parse_address(DestinationAddress(address=f"https://my.bee.{AWS_WEST}"))
    assert (where.bucket, where.server) == ("my.bee", f"https://{AWS_WEST}")


@pytest.mark.parametrize("address", ["/mnt/nas/etcd ", "backups/etcd", ""])
def test_other_addresses_are_unchanged(address):
    assert parse_address(DestinationAddress(address=address)).address == address


@pytest.mark.parametrize(
    ("address", "endpoint", "code"),
    [
        ("https://nas.test", "", "address_invalid"),
        ("https://nas.test/bee?X-Amz-Signature=1", "", "address_invalid"),
        ("https://id:secret@nas.test/bee", "", "address_invalid"),
        (f"{CONSOLE}/home", "", "address_invalid"),
        ("oss://bee", "", "endpoint_missing"),
        ("arn:aws-cn:s3:::bee", "", "region_missing"),
        ("https://nas.test/bee", "https://other.test", "endpoint_conflict"),
        ("s3://bee", f"https://wasp.{AWS_WEST}", "endpoint_conflict"),
        ("s3://bee", f"https://{R2}/wasp", "endpoint_conflict"),
    ],
)
def test_ambiguous_address_is_rejected(address, endpoint, code):
    with pytest.raises(SpecError) as refused:
        parse_address(DestinationAddress(address=address, endpoint=endpoint))
    assert [problem.code for problem in refused.value.problems] == [code]
