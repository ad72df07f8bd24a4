"""The sentence with which every preview of replaced data begins."""

from clusters.core.text import Text, say, say_count


def describe_key_counts(now: int | None, afterwards: int | None) -> Text:
    """Compare the numbers of keys before and after a change; None is unknown."""
    if now is None and afterwards is None:
        return say("The number of keys is unknown, now and afterwards.")
    if now is None:
        return say(
            "The current number of keys is unknown; {afterwards} afterwards.",
            afterwards=f"{afterwards:,}",
        )
    keys = say_count(now, "{number} key", "{number} keys", number=f"{now:,}")
    if afterwards is None:
        return say("{keys} now; the number afterwards is unknown.", keys=keys)
    return say(
        "{keys} now, {afterwards} afterwards.", keys=keys, afterwards=f"{afterwards:,}"
    )
