"""The Python program: etcd3 cannot send a password without TLS; aetcd has no TLS."""

from ipaddress import IPv4Address

from clusters.core.tls.client_files import CA_FILE, CERTIFICATE_FILE, KEY_FILE
from clusters.core.tls.snippets.advice import library_advice
from clusters.core.tls.snippets.quoting import string_literal
from clusters.core.tls.snippets.target import VALUE, Snippet, Target

_HEADER = """\
# Save as example.py, then run:
#   python3 -m venv venv && venv/bin/pip install {packages}
#   venv/bin/python example.py
"""
_ETCD3 = """\
{imports}import etcd3

{address}
client = etcd3.client(
    host=host,
    port=port,
    timeout=10,{tls}
)
key = {key}
client.put(key, "{value}")
print(client.get(key)[0].decode())"""
_TLS = f"""
    ca_cert="{CA_FILE}",
    cert_cert="{CERTIFICATE_FILE}",
    cert_key="{KEY_FILE}",
    # Every member's certificate has this name.
    grpc_options=[("grpc.ssl_target_name_override", "localhost")],"""
_AETCD = """\
import asyncio
import os
{imports}import aetcd
from aetcd.exceptions import UnauthenticatedError

{address}


async def call(client, method, *arguments):
    try:
        return await method(*arguments)
    except UnauthenticatedError:  # a member forgets logins when it restarts
        await client.close()  # the next call logs in again
        return await method(*arguments)


async def main():
    async with aetcd.Client(
        host=host,
        port=port,
        timeout=10,
        username={user},
        password=os.environ["ETCD_PASSWORD"],
    ) as client:
        key = {key}.encode()
        await call(client, client.put, key, b"{value}")
        print((await call(client, client.get, key)).value.decode())


asyncio.run(main())"""
# Both libraries join host and port with a colon, and pass the result to gRPC.
_ADDRESS_LIST = """\
addresses = [
{addresses}]
# The library takes one host, but gRPC accepts a list there, and fails over.
host, port = ("ipv4:" + ",".join(addresses)).rsplit(":", 1)"""
_RESOLVED_LIST = """\
addresses = []
for name, port in [
{names}]:
    try:
        addresses.append(socket.gethostbyname(name) + ":" + str(port))
    except socket.gaierror as error:  # as for a stopped container
        print("Skipping", name, error, file=sys.stderr)
if not addresses:
    sys.exit("No member's name resolves here.")
# The library takes one host, but gRPC accepts a list of IP addresses there.
host, port = ("ipv4:" + ",".join(addresses)).rsplit(":", 1)"""


def python_snippet(target: Target) -> Snippet:
    packages, program = 'etcd3 "protobuf<3.21"', _ETCD3
    if target.needs_password:
        packages, program = "aetcd", _AETCD
    imports, address = _host_and_port(target)
    text = _HEADER.format(packages=packages) + program.format(
        imports=imports + ("\n" if imports or target.needs_password else ""),
        address=address,
        tls=_TLS if target.has_tls else "",
        user=string_literal(target.user) if target.user else 'os.environ["ETCD_USER"]',
        key=string_literal(target.key),
        value=VALUE,
    )
    return Snippet(key="python", title="Python", text=text, help=library_advice(target))


def _host_and_port(target: Target) -> tuple[str, str]:
    """Return the imports and the lines that set `host` and `port`."""
    first, *others = endpoints = target.endpoints
    if not others:
        return "", f"host, port = {string_literal(first.host)}, {first.port}"
    if all(_is_ipv4(one.host) for one in endpoints):
        addresses = "".join(f"    {string_literal(e.address)},\n" for e in endpoints)
        return "", _ADDRESS_LIST.format(addresses=addresses)
    names = "".join(f"    ({string_literal(e.host)}, {e.port}),\n" for e in endpoints)
    return "import socket\nimport sys\n", _RESOLVED_LIST.format(names=names)


def _is_ipv4(host: str) -> bool:
    try:
        IPv4Address(host)
    except ValueError:
        return False
    return True
