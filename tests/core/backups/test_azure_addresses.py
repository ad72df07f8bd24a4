"""What Azure users paste: addresses, SAS tokens and connection strings."""

from datetime import UTC, datetime

import pytest

from clusters.core.backups.bucket_addresses import parse_request
from clusters.core.backups.destinations import (
    build_destination_request,
    destination_problems,
)
from clusters.core.backups.sas_tokens import READ_ACCESS, near_sas_expiry, sas_problem
from clusters.core.errors import SpecError

pytestmark = pytest.mark.quick

HOST = "shop.blob.core.windows.net"
URL = f"https://{HOST}"
CHINA = "https://shop.blob.core.chinacloudapi.cn"
GOVERNMENT = "https://shop.blob.core.usgovcloudapi.net"
AZURITE = "http://127.0.0.1:10000/devstoreaccount1"
KEY = "canary+/AA=="
SAS = "sp=racwdl&se=2030-01-01T00%3A00%3A00Z&sv=2022-11-02&sr=c&sig=canary%2B%2F%3D"
NOW = datetime(2027, 1, 1, tzinfo=UTC).timestamp()


def parse(address, secret_key=KEY, **more):
    values = {"name": "a", "access_key": "", "passphrase": "a long one", **more}
    request = parse_request(
        build_destination_request(
            values | {"address": address, "secret_key": secret_key}
        )
    )
    if problems := tuple(destination_problems(request)):
        raise SpecError(problems)
    return request


@pytest.mark.parametrize(
    ("address", "more", "server"),
    [
        ("az://backups/etcd", {"account": "Shop"}, URL),
        ("backups/etcd/", {"account": "shop"}, URL),
        ("abfs://backups/etcd", {"endpoint": f"{CHINA}/"}, CHINA),
        (f"az://{HOST}/backups/etcd", {}, URL),
        ("abfss://backups@shop.dfs.core.windows.net/etcd", {}, URL),
        (f"wasbs://backups@{HOST}/etcd/", {}, URL),
        (f" {URL.upper()}:443/backups/etcd/ ", {"access_key": "shop"}, URL),
        (f"{HOST}/backups/etcd?restype=container", {}, URL),
        ("https://shop.privatelink.blob.core.windows.net/backups/etcd", {}, URL),
        (f"{CHINA}/backups/etcd", {}, CHINA),
        (f"{GOVERNMENT}/backups/etcd", {}, GOVERNMENT),
        (f"{AZURITE}/backups/etcd", {}, AZURITE),
        ("az://backups/etcd", {"endpoint": AZURITE}, AZURITE),
        ("https://a.example/backups/etcd", {"account": "shop"}, "https://a.example"),
    ],
)
def test_every_form_of_an_address_names_the_same_folder(address, more, server):
    request = parse(address, **more)
    assert (request.where.address, request.where.server) == (
        "az://backups/etcd",
        server,
    )
    assert request.where.account == (
        "devstoreaccount1" if server == AZURITE else "shop"
    )
    assert request.secrets.secret_key == KEY
    assert parse_request(request) == request


@pytest.mark.parametrize(
    ("address", "secret"),
    [
        (f"{URL}/backups?{SAS}", ""),
        (f"{URL}/backups?restype=container&comp=list&{SAS}", SAS),
        (f"wasbs://backups@{HOST}?{SAS}", ""),
        (f"{URL}/backups", f"?{SAS}"),
        (f"{URL}/backups", f'\ufeff"{SAS}"\r\n'),
        (f"{URL}/backups", SAS.replace("&", "&amp;")),
        (f"{URL}/backups", SAS.replace("%2B%2F%3D", "+/=").replace("%3A", ":")),
        ("az://backups", f"{URL}/?{SAS}"),
        ("az://backups", f"BlobEndpoint={URL}/;\nSharedAccessSignature={SAS}"),
    ],
)
def test_a_sas_token_becomes_a_secret(address, secret):
    request = parse(address, secret)
    assert (request.secrets.sas_token, request.secrets.secret_key) == (SAS, "")
    assert (request.where.address, request.where.server) == ("az://backups", URL)
    assert "canary" not in repr(request)


def test_a_connection_string_gives_the_account_server_and_key():
    text = f"AccountName=shop;AccountKey={KEY};EndpointSuffix=core.chinacloudapi.cn;"
    request = parse("az://backups", text)
    assert (request.where.server, request.secrets.secret_key) == (CHINA, KEY)
    assert parse("backups", "UseDevelopmentStorage=true").where.server == AZURITE


def test_an_s3_bucket_may_have_the_name_of_azurites_account():
    assert parse(AZURITE, access_key="id").where.address == "s3://devstoreaccount1"


@pytest.mark.parametrize(
    ("address", "more", "code"),
    [
        ("az://backups", {}, "account_invalid"),
        (f"{URL}/?{SAS}", {}, "address_invalid"),
        (SAS, {}, "address_invalid"),
        (f"/backups?{SAS}", {}, "address_invalid"),
        (f"s3://backups?{SAS}", {}, "address_invalid"),
        (f"{URL}/backups&{SAS}", {}, "address_invalid"),
        (f"AccountName=shop;AccountKey={KEY}", {}, "address_invalid"),
        ("az://backups", {"endpoint": f"AccountKey={KEY}"}, "endpoint_invalid"),
        ("s3://backups", {"endpoint": f"AccountKey={KEY}"}, "endpoint_invalid"),
        (f"{URL}/back--ups", {}, "bucket_invalid"),
        (f"{URL}/backups/%2e%2e/a", {}, "folder_invalid"),
        (f"{URL}/backups", {"endpoint": CHINA}, "endpoint_conflict"),
        (f"{URL}/backups", {"account": "other"}, "account_conflict"),
        (f"{URL}/backups", {"secret_key": f"{URL}/other?{SAS}"}, "account_conflict"),
        (f"{URL}/backups", {"secret_key": ""}, "key_missing"),
        (f"{URL}/backups", {"secret_key": KEY[:-1]}, "key_invalid"),
        (f"{URL}/backups?{SAS}", {}, "key_unused"),
        (f"{URL}/backups", {"machine_identity": True}, "key_unused"),
        ("/mnt/nas", {"machine_identity": True}, "only_for_buckets"),
    ],
)
def test_bad_input_is_refused_without_quoting_a_secret(address, more, code):
    with pytest.raises(SpecError) as refused:
        parse(address, **more)
    (problem,) = refused.value.problems
    assert problem.code == code
    assert "canary" not in str(problem.text)


@pytest.mark.parametrize(
    "address", ["s3://backups", f"{URL}/backups", f"{AZURITE}/backups"]
)
def test_the_machines_identity_needs_no_key(address):
    assert parse(address, "", machine_identity=True).where.machine_identity


@pytest.mark.parametrize("host", [HOST, "127.0.0.1.example"])
def test_the_machines_identity_needs_https_beyond_loopback(host):
    with pytest.raises(SpecError) as refused:
        parse(f"http://{host}/backups", "", machine_identity=True)
    assert [one.code for one in refused.value.problems] == ["https_required"]


@pytest.mark.parametrize(
    ("token", "expected"),
    [
        (SAS.replace("2030", "2026"), "expired at 2026-01-01 00:00:00 UTC"),
        (SAS.replace("racwdl", "rl"), "permissions: w, d."),
        (SAS.replace("sr=c", "sr=b"), "does not cover"),
        (SAS.replace("sr=c", "ss=b&srt=o"), "does not cover"),
        (SAS.replace("2030", "soon"), "incomplete"),
        ("sp=racwdl", "incomplete"),  # what a shell leaves of an unquoted URL
    ],
)
def test_an_unusable_token_is_explained(token, expected):
    assert expected in str(sas_problem(token, NOW).text)


def test_account_tokens_stored_policies_and_reading_are_accepted():
    assert not sas_problem(SAS.replace("sr=c", "ss=bfqt&srt=sco"), NOW)
    assert not sas_problem("si=backup&sv=2022-11-02&sr=c&sig=a", NOW)
    assert not sas_problem(SAS.replace("racwdl", "rl"), NOW, READ_ACCESS)


def test_a_user_delegation_token_ends_with_its_key():
    token, end = f"{SAS}&ske=2027-01-08T00%3A00%3A00Z", NOW + 7 * 86_400
    assert near_sas_expiry(token, NOW) is None
    assert near_sas_expiry(token, end - 86_400) == end
    assert sas_problem(token, end).code == "sas_expired"


def test_an_account_key_for_an_unknown_server_asks_for_the_account():
    with pytest.raises(SpecError) as refused:
        parse("https://a.example/backups/etcd", "A" * 86 + "==")
    assert [one.field for one in refused.value.problems] == ["account"]
