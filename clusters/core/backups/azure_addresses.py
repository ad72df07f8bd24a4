"""Parser for Azure's container URLs and URIs, SAS URLs and connection strings."""

import re
from dataclasses import dataclass, field, replace
from urllib.parse import unquote

from clusters.core.audit.redaction import has_azure_secret
from clusters.core.backups.destinations import (
    CONTAINER,
    DestinationAddress,
    DestinationRequest,
    DestinationSecrets,
)
from clusters.core.backups.sas_tokens import normalize_sas
from clusters.core.errors import SpecError, field_error
from clusters.core.network.urls import is_ipv4, url_problem
from clusters.core.text import say

_URI = re.compile(
    r"(az|azure|abfss?|wasbs?)://(?P<container>[^/@]*)(@(?P<host>[^/]*))?(?P<path>.*)",
    re.IGNORECASE,
)
# A private endpoint is reached by the public name, which its certificate has.
_SERVICE = re.compile(
    r"(?P<account>[^.]+)(\.privatelink)?(?P<zone>\.z\d+)?\.(blob|dfs)\.(?P<suffix>"
    r"core\.(windows\.net|chinacloudapi\.cn|usgovcloudapi\.net)|storage\.azure\.net)"
    r"(:443)?"
)
_CONNECTION_STRING = re.compile(
    r"(^|;)\s*(Account(Name|Key)|SharedAccessSignature|UseDevelopmentStorage)=",
    re.IGNORECASE,
)
_SAS = re.compile(r"(^|[?&])(sig|sv|sp)=[^=]")
_ACCOUNT_KEY = re.compile(r"[A-Za-z0-9+/]{86}==")
_EMULATOR_ACCOUNT = "devstoreaccount1"
# What UseDevelopmentStorage=true stands for. Microsoft publishes this key.
_EMULATOR = {
    "accountname": _EMULATOR_ACCOUNT,
    "accountkey": "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/"
    "K1SZFPTOtr/KBHBeksoGMGw==",
    "blobendpoint": f"http://127.0.0.1:10000/{_EMULATOR_ACCOUNT}",
}


@dataclass(frozen=True, kw_only=True, slots=True)
class _Parts:
    """What one pasted value contains. `path` is CONTAINER/FOLDER."""

    account: str = ""
    endpoint: str = ""
    path: str = ""
    key: str = field(default="", repr=False)
    sas: str = field(default="", repr=False)


def names_azure(request: DestinationRequest) -> bool:
    """Return whether a request that is not parsed yet is for Azure Blob Storage."""
    address, secret = _trim(request.where.address), _trim(request.secrets.secret_key)
    _, host, path = _split_url(address.partition("?")[0])
    if _URI.match(address) or _SERVICE.fullmatch(host):
        return True
    if not host or host.endswith(":") or host.startswith("arn:"):
        return False  # a folder, or another provider's URI
    if request.where.account or has_azure_secret(address):
        return True
    return not request.secrets.access_key and bool(
        path.partition("/")[0] == _EMULATOR_ACCOUNT
        or _CONNECTION_STRING.search(secret)
        or _SAS.search(secret)
        or _ACCOUNT_KEY.fullmatch(secret)
    )


def parse_azure_request(request: DestinationRequest) -> DestinationRequest:
    """Normalize the address to az://CONTAINER/FOLDER, and move a SAS to the secrets."""
    given = request.where
    account = given.account.strip().lower()
    secret = _parse_secret(request.secrets, account)
    server = _parse_url(_trim(given.endpoint), account or secret.account, "endpoint")
    address = _parse_address(
        _trim(given.address), account or secret.account or server.account
    )
    if address.endpoint and server.endpoint not in {"", address.endpoint}:
        text = say("The address names another server. Leave this field empty.")
        raise field_error("endpoint", "endpoint_conflict", text)
    where = replace(
        given,
        address=CONTAINER + address.path,
        endpoint=address.endpoint or server.endpoint or secret.endpoint,
        account=address.account or account or server.account or secret.account,
    )
    _require_same_container(where, _Parts(account=account), "account")
    _require_same_container(where, server, "endpoint")
    tokens = {address.sas, server.sas, secret.sas} - {""}
    if len(tokens) > 1:
        text = say("The URL already has a SAS token. Leave this field empty.")
        raise field_error("secret_key", "key_unused", text)
    secrets = parse_azure_secrets(where, request.secrets)
    return replace(
        request, where=where, secrets=replace(secrets, sas_token="".join(tokens))
    )


def parse_azure_secrets(
    where: DestinationAddress, given: DestinationSecrets
) -> DestinationSecrets:
    """Read `secret_key` as an account key, a SAS token or URL, or connection string."""
    secret = _parse_secret(given, where.account)
    _require_same_container(where, secret, "secret_key")
    # Tools that were made for S3 take the account's name as the key's ID.
    access_key = "" if given.access_key == where.account else given.access_key
    return replace(
        given, access_key=access_key, secret_key=secret.key, sas_token=secret.sas
    )


def _require_same_container(where: DestinationAddress, got: _Parts, name: str) -> None:
    container = got.path.partition("/")[0]
    if got.account not in {"", where.account} or container not in {"", where.bucket}:
        text = say("This is for another storage account or container than the address.")
        raise field_error(name, "account_conflict", text)


def _parse_address(text: str, account: str) -> _Parts:
    if _CONNECTION_STRING.search(text):
        message = say(
            "Enter the connection string as the secret key, and az://CONTAINER/FOLDER "
            "as the address."
        )
        raise field_error("address", "address_invalid", message)
    base, _, query = text.partition("?")
    if uri := _URI.fullmatch(base):
        found = replace(_parse_uri(uri, account), sas=normalize_sas(query))
    elif re.match(r"[\w-]+(/|$)", base):  # CONTAINER/FOLDER
        found = _Parts(path=base.strip("/"), sas=normalize_sas(query))
    else:
        found = _parse_url(text, account, "address")
    if not found.path:
        raise no_container_error()
    return found


def _parse_uri(uri: re.Match[str], account: str) -> _Parts:
    host, path = uri["host"] or "", (uri["container"] + uri["path"]).rstrip("/")
    if _SERVICE.fullmatch(uri["container"].lower()):  # az://HOST/CONTAINER
        return _parse_url(path, account, "address")
    if "." not in host:
        return _Parts(account=host.lower(), path=path)
    return replace(_parse_url(host, account, "address"), path=path)


def _parse_url(text: str, account: str, name: str) -> _Parts:
    """Parse the URL in the field `name`. An emulator has the account in the path."""
    if not text:
        return _Parts()
    base, _, query = text.partition("#")[0].partition("?")
    scheme, host, path = _split_url(base)
    if url_problem(scheme + host):  # its message could quote a misplaced secret
        message = say("This is not a valid or allowed URL of a Blob service.")
        code = "key_invalid" if name == "secret_key" else f"{name}_invalid"
        raise field_error(name, code, message)
    found = _Parts(endpoint=scheme + host, path=path, sas=normalize_sas(query))
    if service := _SERVICE.fullmatch(host):
        host = service.expand(r"\g<account>\g<zone>.blob.\g<suffix>")
        return replace(found, account=service["account"], endpoint=scheme + host)
    first, _, rest = path.partition("/")
    is_emulator = "." not in host or is_ipv4(host.partition(":")[0])
    if first and (is_emulator or first in {account, _EMULATOR_ACCOUNT}):
        endpoint = f"{found.endpoint}/{first}"
        return replace(found, account=first, endpoint=endpoint, path=rest)
    return found


def _parse_secret(given: DestinationSecrets, account: str) -> _Parts:
    text = _trim(given.secret_key)
    if _CONNECTION_STRING.search(text):
        return _parse_connection_string(text)
    if text.lower().startswith(("http://", "https://")):
        return _parse_url(text, account, "secret_key")
    if _SAS.search(text):
        return _Parts(sas=normalize_sas(text))
    return _Parts(key=text, sas=normalize_sas(given.sas_token))


def _parse_connection_string(text: str) -> _Parts:
    pairs = (part.partition("=") for part in text.replace("&amp;", "&").split(";"))
    given = {name.strip().lower(): value.strip() for name, _, value in pairs}
    if given.get("usedevelopmentstorage", "").lower() == "true":
        given = _EMULATOR | given
    account, url = given.get("accountname", "").lower(), given.get("blobendpoint", "")
    if account and not url:
        scheme = given.get("defaultendpointsprotocol", "https")
        suffix = given.get("endpointsuffix", "core.windows.net")
        url = f"{scheme}://{account}.blob.{suffix}"
    server = _parse_url(url, account, "secret_key")
    return replace(
        server,
        account=account or server.account,
        key=given.get("accountkey", ""),
        sas=normalize_sas(given.get("sharedaccesssignature", server.sas)),
    )


def _split_url(text: str) -> tuple[str, str, str]:
    found = re.match("https?://", text, re.IGNORECASE)
    scheme = found[0] if found else ""
    host, _, path = text.removeprefix(scheme).partition("/")
    return scheme.lower() or "https://", host.lower(), unquote(path).strip("/")


def _trim(text: str) -> str:
    """Remove the quotes that the Azure CLI prints, and PowerShell's byte order mark."""
    return text.strip("\ufeff \t\r\n\"'")


def no_container_error() -> SpecError:
    text = say(
        "Enter the URL of a container, such as "
        "https://ACCOUNT.blob.core.windows.net/CONTAINER."
    )
    return field_error("address", "address_invalid", text)
