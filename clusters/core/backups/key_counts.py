"""The sentence with which every preview of replaced data begins."""

from collections.abc import Iterator

from clusters.core.errors import Problem, warning_problem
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


def describe_survivor_keys(keys: int) -> Text:
    """The number is no lower bound, since later writes may be deletes."""
    return say(
        "A survivor has {keys}. The number afterwards may differ, since stored data or "
        "another member may have later writes.",
        keys=say_count(keys, "{number} key", "{number} keys", number=f"{keys:,}"),
    )


def describe_selected_keys(
    prefix: str | None, now: int | None, afterwards: int | None
) -> Text:
    """Compare the numbers under a prefix or, without one, of keys chosen by name."""
    counts = describe_key_counts(now, afterwards)
    if prefix is None:
        return say("Of the chosen keys: {counts}", counts=counts)
    if not prefix:
        return counts
    return say("Under {prefix}: {counts}", prefix=prefix, counts=counts)


def describe_new_cluster_keys(keys: int | None) -> Text:
    if keys is None:
        return say("The new cluster's number of keys is unknown.")
    return say_count(
        keys,
        "The new cluster gets {number} key.",
        "The new cluster gets {number} keys.",
        number=f"{keys:,}",
    )


def emptying_warnings(
    name: str, now: int | None, afterwards: int | None
) -> Iterator[Problem]:
    """Yield a warning about data without keys, unless the cluster has none either."""
    if afterwards == 0 and now != 0:
        text = say("This data has no keys, so {name} would be empty.", name=name)
        yield warning_problem("accept", "empties_cluster", text)
