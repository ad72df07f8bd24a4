"""Requests for the destinations of tests that are not about the default."""

from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationRequest,
    DestinationSecrets,
)


def destination_request(
    *, name: str, where: DestinationAddress, secrets: DestinationSecrets
) -> DestinationRequest:
    """Return a request that declines encryption unless it has a passphrase."""
    encryption = bool(secrets.passphrase)
    return DestinationRequest(
        name=name, where=where, secrets=secrets, encryption=encryption
    )
