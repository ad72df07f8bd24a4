"""What requests for a point-in-time snapshot share with the step that writes it."""

from clusters.core.text import Text, say

# For a lease that had ended when the source was taken. Its holder is gone.
DEFAULT_LEASE_TTL = 60


def describe_compacted(revision: int, *nearest: int) -> Text:
    """Name the nearest revisions that are available; 0 stands for none."""
    if not any(nearest):
        return say(
            "Neither the cluster nor a snapshot still has revision {revision}.",
            revision=revision,
        )
    return say(
        "Neither the cluster nor a snapshot still has revision {revision}. Nearest "
        "available: {choices}.",
        revision=revision,
        choices=", ".join(str(choice) for choice in nearest if choice),
    )


def describe_recorded_source(when: str) -> tuple[Text, Text]:
    """Describe what a change log lacks; `when` is the time of its base snapshot."""
    return say(
        "The change log is applied to the snapshot of {when} UTC. Users and roles are "
        "those of that snapshot.",
        when=when,
    ), say(
        "Keys keep their lease IDs. A lease whose TTL was not recorded by then "
        "gets {seconds} s.",
        seconds=DEFAULT_LEASE_TTL,
    )
