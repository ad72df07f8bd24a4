"""The etcd options that a new cluster gets unless its request sets them.

They are added once, when a request is built, and are then ordinary options. So an
existing cluster, a stored request and a stored rollout never gain one.
"""

from collections.abc import Mapping

MODE, RETENTION, CORS = "auto_compaction_mode", "auto_compaction_retention", "cors"
DEFAULT_RETENTION = "1h"
COMPACTION = {MODE: "periodic", RETENTION: DEFAULT_RETENTION}
# etcd reads an empty list as "*", so this names an origin that no page can have.
# It hides the HTTP gateway's responses from pages, but does not stop their requests.
NARROW_CORS = {CORS: "https://none.invalid:443"}


def with_default_options[Value](
    options: Mapping[str, Value], *, has_tls: bool
) -> dict[str, Value | str]:
    """Add the defaults that `options` lacks. A value of None also declines one."""
    compaction = {} if RETENTION in options else COMPACTION
    return {**compaction, **({} if has_tls else NARROW_CORS), **options}


def with_inherited_defaults[Value](
    options: Mapping[str, Value], *, has_tls: bool
) -> dict[str, Value | str]:
    """Add the defaults to a source's options, less a mode that has no retention."""
    kept = {n: x for n, x in options.items() if n != MODE or RETENTION in options}
    return with_default_options(kept, has_tls=has_tls)


def without_default_options[Value](options: Mapping[str, Value]) -> dict[str, Value]:
    """Return the options, except those that a new cluster would get anyway."""
    groups = (COMPACTION, NARROW_CORS)
    names = {n for group in groups if group.items() <= options.items() for n in group}
    return {name: value for name, value in options.items() if name not in names}


def declining_defaults[Value](
    options: Mapping[str, Value], *, has_tls: bool
) -> dict[str, Value | None]:
    """Add None for each default that a new cluster must decline to have `options`."""
    names = (RETENTION,) if has_tls else (RETENTION, CORS)
    return {**options, **{name: None for name in names if name not in options}}
