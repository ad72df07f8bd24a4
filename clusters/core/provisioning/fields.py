"""Tables of request fields, shared by all interfaces.

Each interface builds its form fields, JSON fields or arguments from these rows and
defines only the layout.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from clusters.core.discovery_config import DnsKind, StoreProtocol
from clusters.core.network.urls import MAX_URL_LENGTH
from clusters.core.spec import LOOPBACK, BootstrapMode
from clusters.core.text import NOTHING, Text, say


class FieldKind(StrEnum):
    """The value type of a field."""

    TEXT = "text"
    NUMBER = "number"
    FLAG = "flag"
    TEXTS = "texts"
    NUMBERS = "numbers"
    # A list of strings for each member.
    ALIASES = "aliases"
    # One string for each name.
    LABELS = "labels"
    # PEM texts, which the command line reads from files. A key is never shown again.
    CERTIFICATES = "certificates"
    PRIVATE_KEY = "private_key"


PEM_KINDS = frozenset({FieldKind.CERTIFICATES, FieldKind.PRIVATE_KEY})
# A CA bundle can be long; a private key is not.
_MAX_CHAIN_LENGTH, _MAX_KEY_LENGTH = 60_000, 20_000


_EMPTY: Mapping[FieldKind, Any] = {
    FieldKind.TEXT: "",
    FieldKind.NUMBER: 0,
    FieldKind.FLAG: False,
    FieldKind.TEXTS: (),
    FieldKind.NUMBERS: (),
    FieldKind.ALIASES: {},
    FieldKind.LABELS: {},
    FieldKind.CERTIFICATES: "",
    FieldKind.PRIVATE_KEY: "",
}


@dataclass(frozen=True, kw_only=True, slots=True)
class RequestField:
    """One request field. `fallback` is used if no value is given.

    On the command line, `argument` overrides the option name and `metavar` is the
    placeholder for its value. `max_item_length` limits each text of a list.
    """

    name: str
    label: Text
    help: Text = NOTHING
    kind: FieldKind = FieldKind.TEXT
    max_length: int = 300
    max_item_length: int = 100
    choices: tuple[str, ...] = ()
    fallback: Any = None
    argument: str = ""
    metavar: str = ""

    @property
    def default(self) -> Any:
        return _EMPTY[self.kind] if self.fallback is None else self.fallback

    @property
    def option(self) -> str:
        return self.argument or "--" + self.name.replace("_", "-")


def _table(*rows: RequestField) -> dict[str, RequestField]:
    return {row.name: row for row in rows}


def with_field_defaults(
    rows: Mapping[str, RequestField], values: Mapping[str, Any]
) -> dict[str, Any]:
    """Return a form's values with defaults for empty fields; a flag is as ticked."""
    return {
        name: bool(values.get(name))
        if row.kind == FieldKind.FLAG
        else values.get(name) or row.default
        for name, row in rows.items()
    }


_PORTS_HELP = say(
    "One per member, or one for all if each has its own machine. Below 32768. "
    "Default: free ports."
)
_BIND_ADDRESS = RequestField(
    name="bind_address",
    label=say("Bind address"),
    help=say(
        "Address that ports listen on. Default: 127.0.0.1, for clients on the host; "
        "across machines, the address of each."
    ),
    fallback=LOOPBACK,
    metavar="IP",
)
_IMAGE = RequestField(
    name="image",
    label=say("Image"),
    help=say("Your own image. Default: the official image of the version."),
    metavar="REFERENCE",
)
_MEMORY = RequestField(
    name="memory",
    label=say("Memory limit"),
    help=say("Limit per member, such as 512m or 2g. Default: none."),
    max_length=20,
    metavar="SIZE",
)
_CPUS = RequestField(
    name="cpus",
    label=say("CPU limit"),
    help=say("Number of CPUs of each member, such as 0.5 or 2. Default: none."),
    max_length=20,
    metavar="N",
)
_LABELS = RequestField(
    name="labels",
    label=say("Container labels"),
    help=say("Labels of the members' containers."),
    kind=FieldKind.LABELS,
    max_length=20_000,
    argument="--label",
    metavar="KEY=VALUE",
)
_NETWORK = RequestField(
    name="network",
    label=say("Existing network"),
    help=say("Name of a Docker network. Default: a new one."),
    metavar="NAME",
)
_ACCEPT = RequestField(
    name="accept",
    label=say("Accept warnings"),
    help=say("Codes of warnings to accept, such as size_even."),
    kind=FieldKind.TEXTS,
    metavar="CODE",
)

# A CA that the user supplies, for a new cluster or a rotation.
CA_FIELDS = _table(
    RequestField(
        name="ca_certificate",
        label=say("CA certificate"),
        help=say(
            "Your own intermediate CA and its issuers up to the root, in PEM format. "
            "Default: the panel creates a CA."
        ),
        kind=FieldKind.CERTIFICATES,
        max_length=_MAX_CHAIN_LENGTH,
        metavar="FILE",
    ),
    RequestField(
        name="ca_key",
        label=say("CA private key"),
        help=say("PEM. Stored encrypted, never shown again."),
        kind=FieldKind.PRIVATE_KEY,
        max_length=_MAX_KEY_LENGTH,
        metavar="FILE",
    ),
)

CLUSTER_FIELDS = _table(
    RequestField(
        name="name",
        label=say("Name"),
        help=say(
            "Lowercase letters, digits and hyphens, at most 40. Starts with a letter."
        ),
        max_length=100,
    ),
    RequestField(
        name="size",
        label=say("Members"),
        help=say("1, 3, 5 or 7 members."),
        kind=FieldKind.NUMBER,
        fallback=3,
        metavar="N",
    ),
    RequestField(
        name="hosts",
        label=say("Where it runs"),
        help=say(
            "Hosts over which members are spread evenly, zones first. Default: the "
            "first usable one, containers before processes."
        ),
        kind=FieldKind.TEXTS,
        argument="--host",
        metavar="NAME",
    ),
    RequestField(
        name="version",
        label=say("Version"),
        help=say("etcd version. Default: the newest that all chosen hosts can run."),
        metavar="X.Y.Z",
    ),
    RequestField(
        name="bootstrap",
        label=say("Member discovery"),
        help=say(
            "How members find each other: static (default), discovery_v2, "
            "discovery_public, discovery_v3 or dns_srv."
        ),
        choices=tuple(mode.value for mode in BootstrapMode),
        fallback=BootstrapMode.STATIC.value,
        metavar="MODE",
    ),
    RequestField(
        name="extra_members",
        label=say("Additional proxies"),
        help=say(
            "Proxies forward requests and store no data. etcd 3.5 and older only."
        ),
        kind=FieldKind.NUMBER,
        metavar="N",
    ),
    RequestField(
        name="cluster_token",
        label=say("Cluster token"),
        help=say(
            "Cluster and member IDs derive from it and the peer URLs. "
            "Default: the name."
        ),
        argument="--token",
        metavar="TOKEN",
    ),
    RequestField(
        name="member_names",
        label=say("Member names"),
        help=say("One per member. Default: etcd1, etcd2, …"),
        kind=FieldKind.TEXTS,
        argument="--member-name",
        metavar="NAME",
    ),
    RequestField(
        name="member_aliases",
        label=say("Member aliases"),
        help=say("Additional host names on the network."),
        kind=FieldKind.ALIASES,
        max_length=2000,
        argument="--member-alias",
        metavar="MEMBER=NAME",
    ),
    RequestField(
        name="advertised_hosts",
        label=say("Advertised hosts"),
        help=say(
            "One per member: the host of the client URL that it advertises. Default: "
            "its container's name, or the address of its machine if it listens there."
        ),
        kind=FieldKind.TEXTS,
        argument="--advertised-host",
        metavar="HOST",
    ),
    RequestField(
        name="client_ports",
        label=say("Client ports"),
        help=_PORTS_HELP,
        kind=FieldKind.NUMBERS,
        argument="--client-port",
        metavar="PORT",
    ),
    RequestField(
        name="peer_ports",
        label=say("Peer ports"),
        help=_PORTS_HELP,
        kind=FieldKind.NUMBERS,
        argument="--peer-port",
        metavar="PORT",
    ),
    _BIND_ADDRESS,
    RequestField(
        name="tls",
        label=say("Mutual TLS"),
        help=say(
            "Encrypt all traffic, and admit only clients that have a certificate. The "
            "panel creates and renews the certificates."
        ),
        kind=FieldKind.FLAG,
        fallback=True,
    ),
    RequestField(
        name="server_names",
        label=say("Extra server names"),
        help=say(
            "Host names or IP addresses to add to the server certificates, such as a "
            "load balancer's."
        ),
        kind=FieldKind.TEXTS,
        max_length=10_000,
        max_item_length=300,
        argument="--server-name",
        metavar="NAME",
    ),
    *CA_FIELDS.values(),
    _IMAGE,
    _MEMORY,
    _CPUS,
    _LABELS,
    _NETWORK,
    _ACCEPT,
    RequestField(
        name="auto_defragment",
        label=say("Defragment when needed"),
        help=say("One member at a time, once 45 percent of 100 MB or more is unused."),
        kind=FieldKind.FLAG,
        fallback=True,
    ),
    RequestField(
        name="keep_on_failure",
        label=say("Keep everything if creation fails"),
        help=say("For debugging. Otherwise a failed create is rolled back."),
        kind=FieldKind.FLAG,
    ),
)

# Fields that can be changed on a running cluster (see `container_settings`).
CONTAINER_FIELDS = _table(_IMAGE, _MEMORY, _CPUS, _LABELS)

DISCOVERY_FIELDS = _table(
    RequestField(
        name="store",
        label=say("Discovery store"),
        help=say("Name of the discovery store. Default: the store on the same host."),
        metavar="NAME",
    ),
    RequestField(
        name="url",
        label=say("Your own discovery URL"),
        help=say("Passed to every member unchanged. Replaces store and token."),
        max_length=MAX_URL_LENGTH,
        argument="--discovery-url",
        metavar="URL",
    ),
    RequestField(
        name="token",
        label=say("Your own token"),
        help=say("In the discovery store. Default: a new token for each attempt."),
        argument="--discovery-token",
        metavar="TOKEN",
    ),
    RequestField(
        name="service",
        label=say("Service"),
        help=say("URL of a public discovery service. Default: as in the settings."),
        max_length=MAX_URL_LENGTH,
        metavar="URL",
    ),
    RequestField(
        name="domain",
        label=say("Domain"),
        help=say("The members' DNS records are in this domain."),
        metavar="DOMAIN",
    ),
    RequestField(
        name="service_name",
        label=say("Service name"),
        help=say("Only for several clusters in one domain: _etcd-server-NAME."),
        metavar="NAME",
    ),
    RequestField(
        name="dns",
        label=say("DNS zone managed by"),
        help=say("managed: the panel runs a name server. external: you keep the zone."),
        choices=tuple(kind.value for kind in DnsKind),
        metavar="WHO",
    ),
    RequestField(
        name="name_servers",
        label=say("Name servers"),
        help=say(
            "IP addresses of the members' DNS servers. Default: those of the host."
        ),
        kind=FieldKind.TEXTS,
        argument="--name-server",
        metavar="IP",
    ),
    RequestField(
        name="subnet",
        label=say("Subnet"),
        help=say("For the cluster's own network. Default: a free subnet."),
        metavar="CIDR",
    ),
    RequestField(
        name="addresses",
        label=say("Addresses"),
        help=say("One per member, as in the zone. Default: chosen automatically."),
        kind=FieldKind.TEXTS,
        argument="--address",
        metavar="IP",
    ),
)


# Fields of a store that the panel runs.
MANAGED_STORE_FIELDS = _table(
    RequestField(
        name="host",
        label=say("Where it runs"),
        help=say(
            "Host that runs it. Default: the first usable one, containers before "
            "processes."
        ),
        metavar="NAME",
    ),
    RequestField(
        name="version",
        label=say("Version"),
        help=say("etcd version. Default: the newest that supports the protocol."),
        metavar="X.Y.Z",
    ),
    RequestField(
        name="client_port",
        label=say("Client port"),
        help=say("Port for clients. Default: the first free port."),
        kind=FieldKind.NUMBER,
        metavar="PORT",
    ),
    RequestField(
        name="peer_port",
        label=say("Peer port"),
        help=say("Port for peers. Default: the first free port."),
        kind=FieldKind.NUMBER,
        metavar="PORT",
    ),
    _NETWORK,
    RequestField(
        name="volume",
        label=say("Volume"),
        help=say("Its volume. Default: the store's name and “-data”."),
        metavar="NAME",
    ),
    _IMAGE,
    _BIND_ADDRESS,
    _ACCEPT,
    RequestField(
        name="anonymous",
        label=say("Allow /new without login"),
        help=say("Anyone who can reach the panel can get a token from /new."),
        kind=FieldKind.FLAG,
    ),
)

# Fields of an external store; its credentials are in ACCESS_FIELDS.
EXTERNAL_STORE_FIELDS = _table(
    RequestField(
        name="member_url",
        label=say("Address for members"),
        help=say(
            "URL that members connect to. For v3 several are possible, separated by "
            "commas."
        ),
        max_length=MAX_URL_LENGTH,
        metavar="URL",
    ),
    RequestField(
        name="panel_url",
        label=say("Address for the panel"),
        help=say("URL for the panel. Default: the same as for members."),
        max_length=MAX_URL_LENGTH,
        metavar="URL",
    ),
)

STORE_FIELDS = (
    _table(
        RequestField(
            name="name",
            label=say("Name"),
            help=say(
                "Lowercase letters, digits and hyphens. Members may use it as a host "
                "name."
            ),
            max_length=100,
        ),
        RequestField(
            name="protocol",
            label=say("Protocol"),
            help=say(
                "v2: for clusters of etcd 3.6 and older; the store runs etcd 3.5. "
                "v3: for clusters of etcd 3.6 and newer."
            ),
            choices=tuple(protocol.value for protocol in StoreProtocol),
            fallback=StoreProtocol.V2.value,
            metavar="P",
        ),
    )
    | MANAGED_STORE_FIELDS
    | EXTERNAL_STORE_FIELDS
)

# The panel's credentials for a v3 store.
ACCESS_FIELDS = _table(
    RequestField(
        name="user",
        label=say("User"),
        help=say("User name for the panel (v3)."),
        metavar="NAME",
    ),
    RequestField(
        name="password",
        label=say("Password"),
        help=say("Stored encrypted, never shown again."),
    ),
    RequestField(
        name="ca",
        label=say("CA certificate"),
        help=say("PEM. Default: the system's CAs."),
        max_length=_MAX_CHAIN_LENGTH,
    ),
    RequestField(
        name="cert",
        label=say("Client certificate"),
        help=say("PEM, if the store requires one."),
        max_length=_MAX_CHAIN_LENGTH,
    ),
    RequestField(
        name="key",
        label=say("Private key"),
        help=say("PEM. Stored encrypted, never shown again."),
        max_length=_MAX_KEY_LENGTH,
    ),
    RequestField(
        name="skip_verify",
        label=say("Do not verify the store's certificate"),
        help=say(
            "Do not verify its certificate: anyone on the network path can read and "
            "change the traffic."
        ),
        kind=FieldKind.FLAG,
    ),
)
