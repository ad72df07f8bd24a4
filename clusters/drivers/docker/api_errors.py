"""Translation of Docker API errors into error codes and advice.

Docker returns status 500 for most errors, so they are matched by message. The patterns
cover Docker Engine 20.10 to 29.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.text import NOTHING, Text, quote, say

_DISK_FULL_ADVICE = say(
    "Free up disk space. To see what uses it, run: docker system df"
)
_PORT_IN_USE_ADVICE = say("Stop the program that uses the port, or choose other ports.")

# The host side of a published port. Engine 28 appends the container side; older engines
# omit the brackets of an IPv6 address.
_PUBLISHED = (
    r"(?P<address>[\d.]+|\[[^\]]*\]|(?<=Bind for )[\da-f:.]+):(?P<port>\d+)(?:-\d+)?"
    r"(?::(?:[\d.]+|\[[^\]]*\]):\d+)?[^:]*: (?:bind: )?"
)


@dataclass(frozen=True, kw_only=True, slots=True)
class ErrorPattern:
    """A known Docker error. Named groups in `pattern` fill in `text`."""

    pattern: str
    code: str
    text: Text
    advice: Text = NOTHING

    def match(self, message: str) -> BackendError | None:
        """Return the BackendError if the message matches, otherwise None."""
        found = re.search(self.pattern, message, re.IGNORECASE)
        if found is None:
            return None
        params = {**self.text.params, **found.groupdict(), "words": quote(message)}
        text = Text(self.text.template, params)
        return BackendError(text, code=self.code, advice=self.advice)


DISK_FULL = ErrorPattern(
    pattern=r"no space left on device",
    code="disk_full",
    text=say("The disk of the Docker engine is full."),
    advice=_DISK_FULL_ADVICE,
)

_ERROR_PATTERNS = (
    DISK_FULL,
    ErrorPattern(
        pattern=rf"{_PUBLISHED}(?:port is already allocated|address already in use)",
        code="port_in_use",
        text=say("Port {port} of {address} is already in use.", port=0, address=""),
        advice=_PORT_IN_USE_ADVICE,
    ),
    ErrorPattern(
        pattern=r"failed to listen on tcp socket: address already in use",
        code="port_in_use",
        text=say("One of the container's ports is already in use on the engine."),
        advice=_PORT_IN_USE_ADVICE,
    ),
    ErrorPattern(
        pattern=rf"{_PUBLISHED}cannot assign requested address",
        code="address_not_here",
        text=say("{address} is not an address of the engine's machine.", address=""),
        advice=say("Choose a bind address of that machine, such as 127.0.0.1."),
    ),
    ErrorPattern(
        pattern=r"name \"?/?(?P<name>[\w.-]+)\"? (?:is already in use|already exists)",
        code="name_taken",
        text=say("The name {name} is already in use on the engine.", name=""),
        advice=say("Choose another cluster name."),
    ),
    ErrorPattern(
        pattern=r"no such image: (?P<reference>\S+)",
        code="image_not_found",
        text=say("The engine does not have the image {reference}.", reference=""),
        advice=say("Pull the image, or choose one that the engine has."),
    ),
    ErrorPattern(
        pattern=r"pool overlaps with other one",
        code="subnet_taken",
        text=say("The subnet overlaps with another network of the engine."),
        advice=say(
            "Choose another subnet, or remove the other network. To list networks, "
            "run: docker network ls"
        ),
    ),
    ErrorPattern(
        pattern=r"invalid subnet|netip\.ParsePrefix",
        code="subnet_invalid",
        text=say("The engine rejected the subnet: {words}"),
        advice=say("Use the form 10.1.2.0/24."),
    ),
    ErrorPattern(
        pattern=r"(?:^|networking: )address already in use$",
        code="address_taken",
        text=say("Another container on the network already uses this fixed address."),
        advice=say("Choose other addresses, or remove that container."),
    ),
    ErrorPattern(
        pattern=r"does not belong to any of this network's"
        r"|no configured subnet|networks with user configured subnets",
        code="address_not_on_network",
        text=say("The fixed address is not available on the network: {words}"),
        advice=say(
            "Choose an address in the network's subnet. The network must have "
            "been created with --subnet."
        ),
    ),
    ErrorPattern(
        pattern=r"no available IPv\d addresses on this network",
        code="network_full",
        text=say("The network has no free address left for another container."),
        advice=say("Remove containers from it, or use a network with a larger subnet."),
    ),
    ErrorPattern(
        pattern=r"non-overlapping|address pools have been fully subnetted",
        code="network_addresses_exhausted",
        text=say("The engine has no free subnet left for another network."),
        advice=say(
            "Remove unused networks with: docker network prune. Or extend "
            "default-address-pools in the engine's daemon.json."
        ),
    ),
    ErrorPattern(
        pattern=r"\"/usr/local/bin/etcd\": (?:stat|permission|no such|executable)",
        code="image_without_etcd",
        text=say("The image has no executable /usr/local/bin/etcd."),
        advice=say("Use the official etcd image, or an image with the same layout."),
    ),
    ErrorPattern(
        pattern=r"network (?P<name>[\w.-]+) not found",
        code="network_missing",
        text=say("The network {name} does not exist on the engine.", name=""),
        advice=say("It was removed outside the panel. Try again."),
    ),
    ErrorPattern(
        pattern=r"no such container: (?P<name>[\w.-]+)",
        code="instance_missing",
        text=say("The container {name} does not exist on the engine.", name=""),
        advice=say("It was removed outside the panel. Try again."),
    ),
    ErrorPattern(
        pattern=r"volume is in use",
        code="volume_in_use",
        text=say("The volume is still in use by a container: {words}"),
        advice=say("Remove that container first if it is no longer needed."),
    ),
    ErrorPattern(
        pattern=r"has active endpoints",
        code="network_in_use",
        text=say("Containers are still connected to the network: {words}"),
        advice=say("Disconnect or remove those containers first."),
    ),
)


def get_error_message(error: docker.errors.DockerException) -> str:
    """Return the engine's own error message, without the SDK's prefix."""
    explanation = getattr(error, "explanation", None)
    return " ".join(str(explanation or error).split())


def match_error(patterns: Iterable[ErrorPattern], message: str) -> BackendError | None:
    return next((e for r in patterns if (e := r.match(message)) is not None), None)


def translate_api_error(error: docker.errors.DockerException) -> BackendError:
    """Return the BackendError for an error response from the engine."""
    message = get_error_message(error)
    known = match_error(_ERROR_PATTERNS, message)
    if known is not None:
        return known
    return BackendError(
        say("Docker returned an error: {words}", words=quote(message)),
        code="docker_refused",
        advice=say("Check the Docker engine's log, then try again."),
    )
