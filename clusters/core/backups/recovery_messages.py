"""Messages about the result of a recovery, shared by all interfaces."""

from clusters.core.text import Text, say, say_count


def describe_recovered_data(
    member: str, taken_at: str, keys: int, revision: int
) -> Text:
    """Describe the source of the data: a member, or else a snapshot."""
    if member:
        return say(
            "All members now serve the data of {member} (keys: {keys}, revision "
            "{revision}).",
            member=member,
            keys=f"{keys:,}",
            revision=revision,
        )
    return say(
        "All members now serve the snapshot of {when} UTC (keys: {keys}, revision "
        "{revision}).",
        when=taken_at,
        keys=f"{keys:,}",
        revision=revision,
    )


def describe_missing_writes(count: int | None, seen_at: str) -> Text:
    """Describe how many known writes were lost; `count` is None if unknown."""
    if count is None:
        return say("Writes made just before the failure may be missing.")
    if not count:
        return say(
            "Includes all writes up to {when} UTC. Later writes may be missing.",
            when=seen_at,
        )
    return say_count(
        count,
        "{count} write is missing as of {when} UTC, and so are all later writes.",
        "{count} writes are missing as of {when} UTC, and so are all later writes.",
        when=seen_at,
    )


def describe_stale_survivor(member: str, since: str, *, is_stopped: bool) -> Text:
    """Describe the loss when the survivor is down, so that its revision is unknown."""
    if is_stopped:
        return say(
            "{member} has been stopped since {when} UTC. All later writes will be "
            "lost, unless a snapshot has them.",
            member=member,
            when=since,
        )
    return say(
        "{member} has been down since {when} UTC or earlier. All later writes will be "
        "lost, unless a snapshot has them.",
        member=member,
        when=since,
    )
