"""Do by hand what the panel does by itself."""

from collections.abc import Callable


def reconcile_once(
    is_asked_to_end: Callable[[], bool], *, background_copies: bool = False
) -> int:
    """Go on with all that waits, here and now; how many operations that was.

    It needs neither broker nor worker. Once it is asked to end, what it holds is given
    back at the next border, and nothing more is begun.
    """
    from clusters import tasks  # the engine, which no web process needs

    return tasks.reconcile(is_asked_to_end, background_copies=background_copies)
