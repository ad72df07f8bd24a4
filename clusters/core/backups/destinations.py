"""Backup destinations (folders, S3 buckets, Azure containers) and their validation."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from clusters.core.errors import Problem, field_problem
from clusters.core.names import is_dns_label
from clusters.core.network.urls import is_loopback, parse_url, url_problem
from clusters.core.provisioning.validation import dns_label_message
from clusters.core.text import say

BUCKET = "s3://"
CONTAINER = "az://"
ENCRYPTS_BY_DEFAULT = True
MIN_PASSPHRASE_LENGTH = 8
_REGION = re.compile(r"[a-z0-9][a-z0-9-]{0,60}")
_BUCKET_NAME = re.compile(r"[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]")
_CONTAINER_NAME = re.compile(r"(?=.{3,63}$)[a-z0-9]+(-[a-z0-9]+)*")
_ACCOUNT_NAME = re.compile(r"[a-z0-9]{3,24}")
_BASE64 = re.compile(r"(?=(.{4})+$)[A-Za-z0-9+/]+={0,2}")
_FOLDER_NAME = re.compile(r"[A-Za-z0-9_.=+-]{1,200}")
_PEM = "-----BEGIN CERTIFICATE-----"
_DEFAULT_REGION = "us-east-1"
# China and the European Sovereign Cloud, by the first part of a region's name
_AWS_DOMAINS = {"cn": "amazonaws.com.cn", "eusc": "amazonaws.eu"}


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationSecrets:
    """A destination's access keys and encryption secrets."""

    access_key: str = ""
    # S3's secret access key, or Azure's account key.
    secret_key: str = field(default="", repr=False)
    # Azure's alternative to the account key: a URL-encoded query, without "?".
    sas_token: str = field(default="", repr=False)
    # Stored only until the destination is first opened; `identity` replaces it.
    passphrase: str = field(default="", repr=False)
    identity: str = field(default="", repr=False)
    # The key file that `identity` came from, in Base64. Each panel archive contains it.
    locked_identity: str = field(default="", repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationAddress:
    """A destination's location: /FOLDER, s3://BUCKET/FOLDER or az://CONTAINER/FOLDER."""

    address: str
    endpoint: str = ""
    region: str = ""
    virtual_host: bool = False
    ca: str = ""
    # The Azure storage account.
    account: str = ""
    # Credentials come from the panel's machine instead of DestinationSecrets.
    machine_identity: bool = False

    @property
    def is_bucket(self) -> bool:
        """Return whether it is in an object store. An Azure container is a bucket."""
        return self.address.startswith((BUCKET, CONTAINER))

    @property
    def is_azure(self) -> bool:
        return self.address.startswith(CONTAINER)

    @property
    def bucket(self) -> str:
        return self._path.partition("/")[0]

    @property
    def prefix(self) -> str:
        return self._path.partition("/")[2].strip("/")

    @property
    def _path(self) -> str:
        return self.address.removeprefix(CONTAINER if self.is_azure else BUCKET)

    @property
    def server(self) -> str:
        """Return the server URL, which defaults to AWS or Azure's public cloud."""
        if self.is_azure:
            public = f"https://{self.account}.blob.core.windows.net"
            return self.endpoint.rstrip("/") or public
        region = self.region or _DEFAULT_REGION
        url = self.endpoint.rstrip("/") or f"https://s3.{region}.{aws_domain(region)}"
        if not self.virtual_host:
            return url
        scheme, _, host = url.partition("://")
        return f"{scheme}://{self.bucket}.{host}"

    @property
    def canonical(self) -> tuple[str, str]:
        """Return the address and the server, which are equal for the same location."""
        return self.address.rstrip("/"), self.server if self.is_bucket else ""

    @property
    def home_region(self) -> str:
        """Return the region for signatures, needed even by servers without regions."""
        return self.region or _DEFAULT_REGION


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationRequest:
    """A request to add a backup destination; `encryption` needs a passphrase."""

    name: str
    where: DestinationAddress
    secrets: DestinationSecrets
    encryption: bool = ENCRYPTS_BY_DEFAULT


def aws_domain(region: str) -> str:
    return _AWS_DOMAINS.get(region.partition("-")[0], "amazonaws.com")


def build_destination_request(values: Mapping[str, Any]) -> DestinationRequest:
    """Build the request from field values, as every interface names them."""
    address_fields = values.keys() & {one.name for one in fields(DestinationAddress)}
    secrets = ("access_key", "secret_key", "passphrase")
    return DestinationRequest(
        name=values["name"],
        where=DestinationAddress(**{name: values[name] for name in address_fields}),
        secrets=DestinationSecrets(**{name: values[name] for name in secrets}),
        encryption=values.get("encryption", ENCRYPTS_BY_DEFAULT),
    )


def destination_problems(request: DestinationRequest) -> Iterator[Problem]:
    """Yield the problems that can be found without contacting the destination."""
    location, secrets = request.where, request.secrets
    if not is_dns_label(request.name):
        yield field_problem("name", "name_invalid", dns_label_message())
    yield from (
        _bucket_problems(location) if location.is_bucket else _folder_problems(location)
    )
    yield from key_problems(location, secrets)
    yield from _passphrase_problems(request)


def _passphrase_problems(request: DestinationRequest) -> Iterator[Problem]:
    passphrase = request.secrets.passphrase
    if request.encryption and not passphrase:
        text = say(
            "Give a passphrase to encrypt the copies (--passphrase-file). To store "
            "them unencrypted, or to add a destination that has unencrypted copies, "
            'use --no-encryption, or "encryption": false in REST.'
        )
        yield field_problem("passphrase", "passphrase_required", text)
    elif passphrase and not request.encryption:
        text = say("A destination without encryption has no passphrase.")
        yield field_problem("passphrase", "passphrase_unused", text)
    elif passphrase and len(passphrase) < MIN_PASSPHRASE_LENGTH:
        text = say("Use at least {least} characters.", least=MIN_PASSPHRASE_LENGTH)
        yield field_problem("passphrase", "passphrase_short", text)


def key_problems(
    location: DestinationAddress, secrets: DestinationSecrets
) -> Iterator[Problem]:
    """Validate the credentials.

    A bucket requires a key unless the machine's identity is chosen: without one, some
    clients query the cloud's metadata service.
    """
    if location.is_bucket and location.machine_identity:
        return _identity_problems(location, secrets)
    if location.is_azure:
        return _azure_key_problems(secrets)
    return _access_key_problems(location, secrets)


def _identity_problems(
    location: DestinationAddress, secrets: DestinationSecrets
) -> Iterator[Problem]:
    if secrets.access_key or secrets.secret_key or secrets.sas_token:
        text = say("Use either the machine's identity or a key or token, not both.")
        yield field_problem("machine_identity", "key_unused", text)
    url = parse_url(location.server)
    if not (location.server.startswith("https://") or (url and is_loopback(url.host))):
        text = say(
            "The machine's identity needs a server with HTTPS or on loopback, because "
            "its tokens are sent there."
        )
        yield field_problem("machine_identity", "https_required", text)


def _azure_key_problems(secrets: DestinationSecrets) -> Iterator[Problem]:
    if secrets.access_key:
        text = say("This is for S3 only. Leave it empty for Azure.")
        yield field_problem("access_key", "key_unused", text)
    if secrets.secret_key and secrets.sas_token:
        text = say("Use either an account key or a SAS token, not both.")
        yield field_problem("secret_key", "key_unused", text)
    elif not (secrets.sas_token or _BASE64.fullmatch(secrets.secret_key)):
        text = say("Enter a complete account key, SAS token or connection string.")
        code = "key_invalid" if secrets.secret_key else "key_missing"
        yield field_problem("secret_key", code, text)


def _access_key_problems(
    location: DestinationAddress, secrets: DestinationSecrets
) -> Iterator[Problem]:
    given = {"access_key": secrets.access_key, "secret_key": secrets.secret_key}
    for name, value in given.items():
        if location.is_bucket and not value:
            text = say("An S3 server needs an access key ID and its secret.")
            yield field_problem(name, "key_missing", text)
        if value and not (value.isascii() and value.isprintable() and " " not in value):
            text = say("Use the key as the server shows it, without spaces.")
            yield field_problem(name, "key_invalid", text)


def _folder_problems(location: DestinationAddress) -> Iterator[Problem]:
    parts = location.address.split("/")
    if not location.address.startswith("/") or not location.address.isprintable():
        text = say(
            "Enter a folder that begins with /, or a bucket such as s3://BUCKET/etcd "
            "or az://CONTAINER/etcd."
        )
        yield field_problem("address", "address_invalid", text)
        return  # a bucket may be intended
    if ".." in parts or "." in parts or location.address.strip("/") == "":
        text = say("Enter the folder's full path, without “.” and “..”.")
        yield field_problem("address", "address_invalid", text)
    for name in (
        *("endpoint", "region", "virtual_host", "ca"),
        *("account", "machine_identity"),
    ):
        if getattr(location, name):
            text = say("This is for S3 and Azure only. Leave it empty for a folder.")
            yield field_problem(name, "only_for_buckets", text)


def _azure_problems(location: DestinationAddress) -> Iterator[Problem]:
    if not _CONTAINER_NAME.fullmatch(location.bucket):
        text = say(
            "The name of a container has 3 to 63 lowercase letters, digits and single "
            "hyphens."
        )
        yield field_problem("address", "bucket_invalid", text)
    if not _ACCOUNT_NAME.fullmatch(location.account):
        text = say(
            "Enter the storage account's name: 3 to 24 lowercase letters and digits."
        )
        yield field_problem("account", "account_invalid", text)
    for name in ("region", "virtual_host"):
        if getattr(location, name):
            text = say("This is for S3 only. Leave it empty for Azure.")
            yield field_problem(name, "only_for_buckets", text)


def _s3_problems(location: DestinationAddress) -> Iterator[Problem]:
    if location.account:
        text = say("This is for Azure only. Leave it empty for S3.")
        yield field_problem("account", "account_invalid", text)
    if not _BUCKET_NAME.fullmatch(location.bucket):
        text = say(
            "The name of a bucket has 3 to 63 lowercase letters, digits, dots and "
            "hyphens."
        )
        yield field_problem("address", "bucket_invalid", text)


def _bucket_problems(location: DestinationAddress) -> Iterator[Problem]:
    yield from (_azure_problems if location.is_azure else _s3_problems)(location)
    segments = location.prefix.split("/") if location.prefix else []
    if not all(_FOLDER_NAME.fullmatch(s) and s.strip(".") for s in segments):
        text = say(
            "The folder in the bucket may contain letters, digits and _ . = + - "
            "between single slashes."
        )
        yield field_problem("address", "folder_invalid", text)
    if location.endpoint and (problem := url_problem(location.endpoint)):
        yield field_problem("endpoint", "endpoint_invalid", problem)
    if location.region and not _REGION.fullmatch(location.region):
        text = say("Use lowercase letters, digits and hyphens, such as eu-central-1.")
        yield field_problem("region", "region_invalid", text)
    if location.ca and _PEM not in location.ca:
        yield field_problem("ca", "ca_invalid", say("This is not a PEM certificate."))
