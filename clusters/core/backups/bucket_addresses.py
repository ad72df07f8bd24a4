"""Parser for bucket addresses as providers show them: URIs, ARNs and URLs."""

import re
from dataclasses import replace
from urllib.parse import parse_qs, unquote

from clusters.core.audit.redaction import has_azure_secret
from clusters.core.backups.azure_addresses import names_azure, parse_azure_request
from clusters.core.backups.destinations import (
    BUCKET,
    DestinationAddress,
    DestinationRequest,
)
from clusters.core.errors import SpecError, field_error
from clusters.core.network.urls import url_problem
from clusters.core.text import say

_URI = re.compile(r"(?P<scheme>s3[an]?|gs|oss|cos|b2|r2)://(?P<path>.*)", re.IGNORECASE)
_ARN = re.compile(r"arn:(?P<partition>aws[a-z-]*):s3:::(?P<path>.*?)(/\*)?")
_URL = re.compile(
    r"(?P<scheme>https?://)?(?P<host>[^/?#\s]+)(?P<path>/[^?#]*)?"
    r"(\?(?P<query>[^#]*))?(#.*)?",
    re.IGNORECASE,
)
_AWS_CONSOLE = re.compile(r"([a-z0-9.-]+\.)?console\.(aws\.amazon\.com|amazonaws\.cn)")
_CONSOLE_PATH = re.compile(r"/s3/buckets/(?P<bucket>[^/]+)/?")
_REGION = r"(?P<region>[a-z0-9-]+?)"
# Host names of S3 services. The name of a bucket may come before each.
_SERVICES = tuple(
    re.compile(rf"((?P<bucket>[a-z0-9.-]+?)\.)??(?P<server>{server})")
    for server in (
        (
            r"s3(-fips)?(\.dualstack)?([.-](?P<region>[a-z]{2}(-[a-z]+)+-\d+))?"
            r"\.amazonaws\.com(\.cn)?"
        ),
        rf"s3\.{_REGION}\.(backblazeb2\.com|wasabisys\.com|scw\.cloud)",
        rf"(s3\.)?oss-{_REGION}(-internal)?\.aliyuncs\.com",
        rf"cos\.{_REGION}\.myqcloud\.com",
        rf"{_REGION}\.(digitaloceanspaces|your-objectstorage)\.com",
        r"[0-9a-f]{32}(\.eu|\.fedramp)?\.r2\.cloudflarestorage\.com",
        r"storage\.googleapis\.com",
    )
)
# These refuse requests that have the bucket in the path.
_VIRTUAL_HOSTS_ONLY = (".aliyuncs.com", ".myqcloud.com")
_GOOGLE = "https://storage.googleapis.com"


def parse_request(given: DestinationRequest) -> DestinationRequest:
    """Normalize the address and credentials of any kind of destination."""
    is_azure = names_azure(given)
    request = parse_azure_request(given) if is_azure else given
    for name in ("address", "endpoint"):  # they are stored unencrypted, and shown
        if has_azure_secret(getattr(request.where, name)):
            text = say("This contains a secret. Enter that as the secret key instead.")
            raise field_error(name, f"{name}_invalid", text)
    return request if is_azure else replace(given, where=parse_address(given.where))


def parse_address(given: DestinationAddress) -> DestinationAddress:
    """Normalize a destination to s3://BUCKET/FOLDER with endpoint and region.

    Anything that is not a bucket address is returned unchanged. Raise SpecError if the
    fields contradict each other or do not identify the server.
    """
    address = given.address.strip()
    location = replace(
        given, endpoint=given.endpoint.strip(), region=given.region.strip()
    )
    if uri := _URI.fullmatch(address):
        return _with_endpoint(_from_uri(location, uri))
    if arn := _ARN.fullmatch(address):
        return _with_endpoint(_from_arn(location, arn))
    url = _URL.fullmatch(address)
    if url and _AWS_CONSOLE.fullmatch(url["host"].lower()):
        return _with_endpoint(_from_console(location, url))
    if url and (url["scheme"] or _parse_service_host(url["host"])):
        return _from_url(location, url)
    return given


def _from_uri(location: DestinationAddress, uri: re.Match[str]) -> DestinationAddress:
    scheme = uri["scheme"].lower()
    endpoint = location.endpoint or (_GOOGLE if scheme == "gs" else "")
    if not endpoint and not scheme.startswith("s3"):
        text = say("Enter the S3 endpoint that your provider shows for this bucket.")
        raise field_error("endpoint", "endpoint_missing", text)
    return replace(location, address=BUCKET + uri["path"], endpoint=endpoint)


def _from_arn(location: DestinationAddress, arn: re.Match[str]) -> DestinationAddress:
    if arn["partition"] != "aws" and not (location.region or location.endpoint):
        raise field_error("region", "region_missing", say("Enter the bucket's region."))
    return replace(location, address=BUCKET + arn["path"])


def _from_console(
    location: DestinationAddress, url: re.Match[str]
) -> DestinationAddress:
    page = _CONSOLE_PATH.fullmatch(url["path"] or "")
    if page is None:
        raise _no_bucket_error()
    query = {name: values[0] for name, values in parse_qs(url["query"] or "").items()}
    return replace(
        location,
        address=f"{BUCKET}{page['bucket']}/{query.get('prefix', '')}".rstrip("/"),
        region=location.region or query.get("region", ""),
    )


def _from_url(location: DestinationAddress, url: re.Match[str]) -> DestinationAddress:
    """Parse a bucket URL.

    For an unknown server the bucket is in the path, unless `virtual_host` is set.
    """
    host, bucket = url["host"].lower(), ""
    if problem := url_problem(_scheme(url) + host):
        raise field_error("address", "address_invalid", problem)
    if service := _parse_service_host(host):
        bucket = service.get("bucket", "")
    elif location.virtual_host:
        bucket, _, host = host.partition(".")
    path = f"{bucket}{unquote(url['path'] or '')}".strip("/")
    if not path or not host or url["query"]:
        raise _no_bucket_error()
    named = replace(location, address=BUCKET + path)
    found = _with_endpoint(replace(named, endpoint=_scheme(url) + host))
    if (
        location.endpoint
        and _with_endpoint(named).endpoint.rstrip("/") != found.endpoint
    ):
        text = say("The address names another server. Leave this field empty.")
        raise field_error("endpoint", "endpoint_conflict", text)
    return found


def _with_endpoint(location: DestinationAddress) -> DestinationAddress:
    """Take the bucket out of the endpoint, and the region from its host name."""
    url = _URL.fullmatch(location.endpoint)
    if url is None or url["query"] or url["host"].endswith(":"):
        return location  # empty, or rejected by validation
    host, path = url["host"].lower(), (url["path"] or "").rstrip("/")
    if path in {f"/{location.bucket}", f"/{location.bucket}/{location.prefix}"}:
        path = ""
    service = _parse_service_host(host)
    if not service:
        return replace(location, endpoint=_scheme(url) + host + path)
    if path or service.get("bucket", location.bucket) != location.bucket:
        text = say("This URL names another bucket or folder than the address does.")
        raise field_error("endpoint", "endpoint_conflict", text)
    # No wildcard certificate covers a bucket name with a dot.
    in_host = "bucket" in service and "." not in location.bucket
    return replace(
        location,
        endpoint=_scheme(url) + service["server"],
        region=location.region or service.get("region", ""),
        virtual_host=location.virtual_host
        or in_host
        or host.endswith(_VIRTUAL_HOSTS_ONLY),
    )


def _parse_service_host(host: str) -> dict[str, str]:
    """Return server, bucket and region from a known service's host name, or {}."""
    for pattern in _SERVICES:
        if found := pattern.fullmatch(host.lower()):
            return {name: part for name, part in found.groupdict().items() if part}
    return {}


def _scheme(url: re.Match[str]) -> str:
    return (url["scheme"] or "https://").lower()


def _no_bucket_error() -> SpecError:
    text = say("Enter the URL of a bucket, such as https://s3.example.com/backups.")
    return field_error("address", "address_invalid", text)
