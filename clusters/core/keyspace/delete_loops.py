"""When deletes of single keys count as one delete, made by a loop."""

# Other clients' revisions between two deletes of a loop
MAX_GAP = 20
# Fewer deletes may be unrelated, and a key may have been edited between them.
_MIN_KEYS = 5


def is_loop(keys: int, revisions: int) -> bool:
    """Judge single deletes that are spread over a number of revisions."""
    return keys == revisions or keys >= _MIN_KEYS
