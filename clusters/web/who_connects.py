"""The question "Who connects?" of the forms for a new cluster, and its bind address.

The answer follows the address until the user chooses one, and the address follows the
answer and the hosts until the user enters one. Hidden fields tell the two cases apart,
so the rules also hold without JavaScript.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from django import forms
from django.http import QueryDict
from django.utils.translation import gettext_lazy as _

from clusters.core.clients.advertising import (
    find_open_address,
    get_open_address,
    is_open_address,
)
from clusters.core.clients.locations import ClientLocation
from clusters.core.errors import Problem, field_problem
from clusters.core.hosts.publishing import is_published_request
from clusters.core.network.urls import is_loopback
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.core.request import ClusterRequest, HostCandidate, capabilities_of
from clusters.core.spec import ANY_ADDRESS, LOOPBACK
from clusters.core.text import say
from clusters.forms import request_fields

ANSWER, ADDRESS = "who_connects", "bind_address"
# Hidden fields with the answer and the address that the panel, not the user, put in.
SHOWN_DEFAULTS = _ANSWER_DEFAULT, _ADDRESS_DEFAULT = "who_default", "bind_default"


@dataclass(frozen=True, kw_only=True, slots=True)
class WhoConnects:
    """The state of the question, for the chosen `hosts`.

    `chosen` is the user's own answer and `entered` the user's own address, if any.
    `default` applies without both. `is_fixed` means that each member listens on the
    address of its machine, whatever the answer.
    """

    hosts: tuple[HostCandidate, ...]
    chosen: str
    entered: str
    default: str
    is_fixed: bool

    @property
    def answer(self) -> str:
        if self.is_fixed:
            return ClientLocation.REMOTE
        is_open = is_open_address(self.entered or self.default)
        unchosen = ClientLocation.REMOTE if is_open else ClientLocation.MACHINE
        return self.chosen or unchosen

    @property
    def is_remote(self) -> bool:
        return self.answer == ClientLocation.REMOTE

    @property
    def address(self) -> str:
        """Return the bind address of the request."""
        if self.entered:
            return self.entered
        if self.is_fixed:
            return ANY_ADDRESS if self.default == ANY_ADDRESS else LOOPBACK
        if not self.chosen or self.is_remote == is_open_address(self.default):
            return self.default
        return (self.is_remote and self.open_address) or LOOPBACK

    @property
    def open_address(self) -> str:
        """Return the address that opens the members to others; "" if unknown."""
        return find_open_address(self.hosts)

    @property
    def remote_addresses(self) -> str:
        """Return the addresses that other machines would dial, as far as known."""
        if (
            self.is_remote
            and is_open_address(self.address)
            and self.address != ANY_ADDRESS
        ):
            return self.address
        return ", ".join(dict.fromkeys(filter(None, map(get_open_address, self.hosts))))

    @property
    def shown_address(self) -> str:
        """Return the value of the address field, which is empty for plain loopback."""
        return "" if self.address == LOOPBACK and not self.entered else self.address

    @property
    def other_machines(self) -> str:
        """Return the hosts' names, unless they are on the panel's machine."""
        return ", ".join(host.name for host in self.hosts if host.machine)

    @property
    def has_networks(self) -> bool:
        return capabilities_of(self.hosts).networks

    @property
    def problems(self) -> tuple[Problem, ...]:
        """Return why the address would not admit the clients of the answer."""
        if self.is_remote and not self.is_fixed and is_loopback(self.address):
            return tuple(self._loopback_problems())
        return ()

    def _loopback_problems(self) -> Iterator[Problem]:
        if self.entered:
            text = say(
                "Other machines cannot reach {address}. Enter an address of the host, "
                "or change who connects.",
                address=self.entered,
            )
            yield field_problem(ADDRESS, "bind_address_unusable", text)
        elif self.hosts:
            text = say(
                "The address at which other machines reach {host} is not known. Enter "
                "it here.",
                host=self.hosts[0].name,
            )
            yield field_problem(ADDRESS, "host_address_unknown", text)

    def fill_in(self, data: QueryDict) -> QueryDict:
        """Return the form data with the bind address."""
        data = data.copy()
        data[ADDRESS] = self.address
        return data


def who_connects_fields() -> dict[str, forms.Field]:
    answer = forms.ChoiceField(
        label=_("Who connects?"),
        choices=[(location.value, location.value) for location in ClientLocation],
        required=False,
    )
    return {ANSWER: answer, **request_fields({ADDRESS: CLUSTER_FIELDS[ADDRESS]})}


def read_who_connects(
    data: Mapping[str, str],
    hosts: Iterable[HostCandidate],
    *,
    default: str = LOOPBACK,
    network: str = "",
) -> WhoConnects:
    """Read the submitted fields. A form without the question gets its own address."""
    hosts = tuple(hosts)
    is_fixed = is_published_request(ClusterRequest(name="", network=network), hosts)
    chosen, entered = data.get(ANSWER, ""), data.get(ADDRESS, "").strip()
    if chosen == data.get(_ANSWER_DEFAULT) or chosen not in set(ClientLocation):
        chosen = ""
    is_unchanged = entered == default == LOOPBACK and not chosen
    is_closed = chosen and chosen != ClientLocation.REMOTE and not is_fixed
    is_overruled = is_closed and is_open_address(entered)
    if entered == data.get(_ADDRESS_DEFAULT) or is_unchanged or is_overruled:
        entered = ""
    return WhoConnects(
        hosts=hosts, chosen=chosen, entered=entered, default=default, is_fixed=is_fixed
    )
