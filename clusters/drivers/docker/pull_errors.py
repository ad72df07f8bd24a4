"""Translation of registry errors, as relayed by Docker, into codes and advice."""

from clusters.core.errors import BackendError
from clusters.core.text import quote, say
from clusters.drivers.docker.api_errors import DISK_FULL, ErrorPattern, match_error

_ERROR_PATTERNS = (
    DISK_FULL,
    ErrorPattern(
        pattern=r"toomanyrequests|too many requests|rate limit",
        code="pull_rate_limited",
        text=say("The registry's pull limit is reached: {words}"),
        advice=say("Wait, log in with docker login, or use a mirror."),
    ),
    ErrorPattern(
        pattern=r"unauthorized|authentication required|no basic auth|denied|forbidden"
        r"|authorization failed",
        code="pull_denied",
        text=say("The registry denied access to the image: {words}"),
        advice=say(
            "Check the image name. If it is correct, log in as the user that runs the "
            "panel: docker login"
        ),
    ),
    ErrorPattern(
        pattern=r"no match(?:ing manifest)? for|does not match the specified platform",
        code="image_wrong_platform",
        text=say("The image is not available for this engine's processor: {words}"),
        advice=say("Choose an image for this processor."),
    ),
    ErrorPattern(
        pattern=r"connection refused|no such host|server misbehaving|network is unreach"
        r"|no route to host|i/o timeout|timeout|deadline exceeded|\btls:|x509"
        r"|certificate|HTTP response to HTTPS client|connection reset|\bEOF\b"
        r"|proxyconnect|status(?: code)?:? ?50\d|50\d (?:internal|bad|service|gateway)",
        code="registry_unreachable",
        text=say("The engine cannot reach the registry: {words}"),
        advice=say(
            "Check the network of the engine's machine, or set a registry mirror in "
            "ETCDPANEL_ETCD_IMAGE."
        ),
    ),
)


_NOT_FOUND_MESSAGES = ("manifest unknown", "name unknown", "not found", "no such image")


def translate_pull_error(message: str, reference: str) -> BackendError:
    """Return the BackendError for a failed pull."""
    known = match_error(_ERROR_PATTERNS, message)
    if known is not None:
        return known
    if any(marker in message.lower() for marker in _NOT_FOUND_MESSAGES):
        return BackendError(
            say("The image {reference} does not exist.", reference=reference),
            code="image_not_found",
            advice=say("Check the name and the version of the image."),
        )
    return BackendError(
        say("The image could not be pulled: {words}", words=quote(message)),
        code="pull_failed",
        advice=say(
            "Run docker pull on the engine's machine to see the error, then try again."
        ),
    )
