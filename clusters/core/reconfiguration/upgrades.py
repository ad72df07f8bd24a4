"""Upgrade and downgrade paths between etcd releases, and their validation.

Sources: etcd's upgrade and downgrade guides, https://etcd.io/docs/v3.7/upgrades/ and
https://etcd.io/docs/v3.7/downgrades/. Each hop was tested with real members.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from clusters.core.discovery.compatibility import (
    check_proxy_support,
    check_store_support,
)
from clusters.core.discovery_config import StoreProtocol
from clusters.core.errors import Problem, warning_problem
from clusters.core.etcd.images import image_problems, image_version, split_reference
from clusters.core.etcd.options import option_problems
from clusters.core.etcd.releases import MINOR_RELEASES, Version
from clusters.core.provisioning.validation import version_problems
from clusters.core.provisioning.versions import resolve_version
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, Role
from clusters.core.text import Text, join_sentences, say, say_count

MinorVersion = tuple[int, int]
_Validator = Callable[[ClusterSpec, Version, Version], Iterator[Problem]]

# Older patches of the previous minor version are incompatible with the new one.
_MIN_PREVIOUS_PATCH: dict[MinorVersion, Version] = {
    (3, 6): Version(3, 5, 32),
    (3, 7): Version(3, 6, 11),
}
# The panel's limit: it uses etcd's downgrade API, which does not reach 3.4.
MIN_DOWNGRADE_TARGET: MinorVersion = (3, 5)


@dataclass(frozen=True, kw_only=True, slots=True)
class UpgradeHop:
    """One release on an upgrade path, why it is needed and how to undo it (`back`)."""

    version: str
    reason: Text
    back: Text


def find_upgrade_path(current: Version, goal: Version) -> tuple[UpgradeHop, ...]:
    """Return the releases to run in order; empty if there is no path."""
    if not {current.major_minor, goal.major_minor} <= MINOR_RELEASES.keys():
        return ()
    if goal.major_minor == current.major_minor:
        return (_patch_hop(current, goal),) if goal != current else ()
    return (
        tuple(_upgrade_hops(current, goal))
        if goal > current
        else tuple(_downgrade_hops(current, goal))
    )


def find_path_to_newest(current: Version) -> tuple[UpgradeHop, ...]:
    """Return the path to the newest release that the panel knows."""
    newest = max(minor.newest for minor in MINOR_RELEASES.values())
    return find_upgrade_path(current, newest) if newest > current else ()


def default_upgrade_target(current: str) -> str:
    """Return the next release toward the newest, or `current` if there is none."""
    version = Version.parse(current)
    hops = find_path_to_newest(version) if version else ()
    return hops[0].version if hops else current


def is_behind(current: str) -> bool:
    """Return whether the panel knows a newer release."""
    return default_upgrade_target(current) != current


def is_older_patch(current: str, goal: str) -> bool:
    """Return whether `goal` is an earlier release of the same minor version."""
    now, wanted = Version.parse(current), Version.parse(goal)
    return bool(
        now and wanted and wanted < now and wanted.major_minor == now.major_minor
    )


def older_patch_warnings(current: str, goal: str) -> Iterator[Problem]:
    """Warn about an older patch, where the request does not say "downgrade"."""
    if is_older_patch(current, goal):
        text = say(
            "etcd {version} is older than {now}, so this is a downgrade. The cluster "
            "goes without the fixes of the releases after {version}.",
            version=goal,
            now=current,
        )
        yield warning_problem("version", "older_patch", text)


def default_downgrade_target(current: str) -> str:
    """Return the newest patch of the previous minor version, or else `current`."""
    version = Version.parse(current)
    below = MINOR_RELEASES.get((version.major, version.minor - 1)) if version else None
    return str(below.newest) if below else current


def _upgrade_hops(current: Version, goal: Version) -> Iterator[UpgradeHop]:
    version = current
    while version.major_minor != goal.major_minor:
        newest, following = (
            MINOR_RELEASES[version.major_minor].newest,
            (version.major, version.minor + 1),
        )
        if version < newest:
            yield _prerequisite_hop(newest, following)
        version = (
            goal if following == goal.major_minor else MINOR_RELEASES[following].newest
        )
        yield _minor_hop(version, newest)


def _downgrade_hops(current: Version, goal: Version) -> Iterator[UpgradeHop]:
    version = current
    while version.major_minor != goal.major_minor:
        below = version.major, version.minor - 1
        if below < MIN_DOWNGRADE_TARGET or below not in MINOR_RELEASES:
            return
        version = goal if below == goal.major_minor else MINOR_RELEASES[below].newest
        back = say("By upgrading again.")
        yield UpgradeHop(
            version=str(version), reason=_adjacent_minors_message(), back=back
        )


def _patch_hop(current: Version, goal: Version) -> UpgradeHop:
    reason = say("A patch of the same minor version.")
    if goal < current:
        reason = say("An older patch of the same minor version.")
    return UpgradeHop(version=str(goal), reason=reason, back=_any_time_message())


def _prerequisite_hop(newest: Version, following: MinorVersion) -> UpgradeHop:
    reason = say("The newest patch comes before the next minor version.")
    if minimum := _MIN_PREVIOUS_PATCH.get(following):
        reason = say(
            "etcd {next} needs all members on {least} or newer.",
            next=_format_minor(following),
            least=str(minimum),
        )
    return UpgradeHop(version=str(newest), reason=reason, back=_any_time_message())


def _minor_hop(goal: Version, before: Version) -> UpgradeHop:
    back = say("Until the last member is upgraded. The panel cannot downgrade to 3.4.")
    if before.major_minor >= MIN_DOWNGRADE_TARGET:
        back = say(
            "Until the last member is upgraded; afterwards by a downgrade to {line}.",
            line=_format_minor(before.major_minor),
        )
    return UpgradeHop(version=str(goal), reason=_adjacent_minors_message(), back=back)


def _adjacent_minors_message() -> Text:
    return say("Only members of adjacent minor versions work together.")


def _any_time_message() -> Text:
    return say("At any time.")


def _format_minor(minor: MinorVersion) -> str:
    return f"{minor[0]}.{minor[1]}"


def with_version(spec: ClusterSpec, version: str, image: str = "") -> ClusterSpec:
    """Return the definition with another release and the matching image."""
    image = image or retag_image(spec.image, version) or ""
    return replace(spec, version=version, image=image)


def retag_image(image: str, version: str) -> str | None:
    """Return the image retagged for a release; None if its tag has no version."""
    parts = split_reference(image)
    if parts is None or parts[1:] == ("", ""):
        return image
    if image_version(image) is None:
        return None
    return f"{parts[0]}:{'v' if parts[1].startswith('v') else ''}{version}"


def upgrade_problems(
    spec: ClusterSpec, goal: str, image: str, running: Collection[str]
) -> Iterator[Problem]:
    """Validate an upgrade; `running` are the members' current releases."""
    return _problems(
        spec,
        goal,
        _upgrade_direction_problems,
        _common_problems(spec, goal, image, running),
    )


def downgrade_problems(
    spec: ClusterSpec, goal: str, image: str, running: Collection[str]
) -> Iterator[Problem]:
    """Validate a downgrade."""
    return _problems(
        spec,
        goal,
        _downgrade_direction_problems,
        _common_problems(spec, goal, image, running),
    )


def _problems(
    spec: ClusterSpec, goal: str, check_direction: _Validator, common: Iterable[Problem]
) -> Iterator[Problem]:
    """Yield the common problems, then check the direction if none is an error."""
    problems = tuple(common)
    yield from problems
    current, target = Version.parse(spec.version), Version.parse(goal)
    if (
        all(p.can_accept for p in problems)
        and current is not None
        and target is not None
    ):
        yield from check_direction(spec, current, target)


def _upgrade_direction_problems(
    spec: ClusterSpec, current: Version, target: Version
) -> Iterator[Problem]:
    if target < current and target.major_minor != current.major_minor:
        text = say(
            "etcd {version} is older than {now}. Request a downgrade instead.",
            version=str(target),
            now=spec.version,
        )
        yield _problem("version_older", text)
        return
    yield from older_patch_warnings(spec.version, str(target))
    yield from upgrade_path_problems(current, target)
    yield from _removed_feature_problems(spec, target)


def _downgrade_direction_problems(
    spec: ClusterSpec, current: Version, target: Version
) -> Iterator[Problem]:
    if target > current:
        text = say(
            "etcd {version} is newer than {now}. Request an upgrade instead.",
            version=str(target),
            now=spec.version,
        )
        yield _problem("version_newer", text)
    elif (
        target.major_minor < MIN_DOWNGRADE_TARGET
        and target.major_minor != current.major_minor
    ):
        text = say(
            "The panel cannot downgrade to {line}. Restore a snapshot of {line} as a "
            "new cluster, or follow etcd's downgrade guide by hand.",
            line=_format_minor(target.major_minor),
        )
        yield _problem("no_way_back", text)
    elif target.major_minor != current.major_minor and target.major_minor != (
        current.major,
        current.minor - 1,
    ):
        yield _skipped_minor_problem(current, target)


def _common_problems(
    spec: ClusterSpec, goal: str, image: str, running: Collection[str]
) -> Iterator[Problem]:
    """Yield the problems that apply to both upgrades and downgrades."""
    problems = tuple(version_problems(goal))
    yield from problems
    target = Version.parse(goal)
    if any(not p.can_accept for p in problems) or target is None:
        return
    if str(target) == spec.version and not image and {*running} <= {spec.version}:
        text = say("All members already run etcd {version}.", version=spec.version)
        yield _problem("version_unchanged", text)
        return
    yield from image_problems(image, str(target))
    if any(member.role == Role.LEARNER for member in spec.peers):
        text = say(
            "A member is still joining. Wait for it to join, or remove it first."
        )
        yield Problem(field="members", code="member_joining", text=text)
    if not image and retag_image(spec.image, str(target)) is None:
        text = say(
            "The tag of {image} does not contain a version. Specify an image with etcd "
            "{version}.",
            image=spec.image[:100],
            version=str(target),
        )
        yield Problem(field="image", code="image_missing", text=text)
    yield from option_problems(spec.options, target)


def host_release_problems(
    candidates: Iterable[HostCandidate], goal: str
) -> Iterator[Problem]:
    """Yield a problem for the hosts that lack the release and cannot get it."""
    lacking: dict[tuple[str, ...], list[str]] = {}
    for candidate in candidates:
        facts = candidate.facts
        if not (facts is None or goal in facts.versions or facts.pullable):
            lacking.setdefault(tuple(facts.versions), []).append(candidate.name)
    advice = say(
        "Choose an available version. Or put this one on the panel's machine, add its "
        "folder to ETCDPANEL_ETCD_DIRS, and restart the panel."
    )
    for versions, hosts in lacking.items():
        text = say_count(
            len(hosts),
            "{host} does not have etcd {version}. Available: {names}.",
            "{host} do not have etcd {version}. Available: {names}.",
            host=", ".join(hosts),
            version=goal,
            names=", ".join(versions),
        )
        yield _problem("version_missing", join_sentences(text, advice))


def choose_available_target(
    current: str, default: str, hosts: Sequence[HostCandidate]
) -> str:
    """Return `default`, or else the nearest release that the hosts have or can get."""
    now, wanted = Version.parse(current), Version.parse(default)
    if now is None or wanted is None or now == wanted:
        return default
    if not any(host_release_problems(hosts, default)):
        return default
    is_upgrade = wanted > now
    for minor in (now.minor, now.minor + 1) if is_upgrade else (wanted.minor,):
        goal = resolve_version(_format_minor((now.major, minor)), hosts)
        found = Version.parse(goal)
        if found is None or any(host_release_problems(hosts, goal)):
            continue
        if not is_upgrade or (
            found > now and not any(upgrade_path_problems(now, found))
        ):
            return goal
    return default


def without_missing_patch(
    current: Version, hops: list[str], candidates: Iterable[HostCandidate]
) -> list[str]:
    """Leave out a first hop that etcd does not require, if a host cannot get it."""
    second = Version.parse(hops[1]) if hops[1:] else None
    if second is None or any(upgrade_path_problems(current, second)):
        return hops
    return hops[1:] if any(host_release_problems(candidates, hops[0])) else hops


def upgrade_path_problems(current: Version, target: Version) -> Iterator[Problem]:
    """Require one minor version at a time, starting from a compatible patch."""
    if target.major_minor == current.major_minor:
        return
    if target.major_minor != (current.major, current.minor + 1):
        yield _skipped_minor_problem(current, target)
        return
    minimum = _MIN_PREVIOUS_PATCH.get(target.major_minor)
    if minimum and current < minimum:
        text = say(
            "etcd {next} needs all members on {least} or newer. Path: {way}.",
            next=_format_minor(target.major_minor),
            least=str(minimum),
            way=_format_path(current, target),
        )
        yield _problem("patch_first", text)


def authentication_problems(running: str, goal: str) -> Iterator[Problem]:
    """Warn about upgrading 3.4 with authentication; see etcd's guide upgrade_3_5."""
    current, target = Version.parse(running), Version.parse(goal)
    if (
        current
        and target
        and (current.major_minor, target.major_minor) == ((3, 4), (3, 5))
    ):
        text = say(
            "etcd does not support a rolling upgrade from 3.4 to 3.5 while "
            "authentication is enabled, because the format of its WAL entries changed. "
            "Run `etcdctl auth disable` before and `etcdctl auth enable` afterwards, "
            "or accept this warning."
        )
        yield Problem(
            field="version", code="upgrade_with_auth", text=text, can_accept=True
        )


def _skipped_minor_problem(current: Version, target: Version) -> Problem:
    text = say(
        "No minor version can be skipped. Path: {way}.",
        way=_format_path(current, target),
    )
    return _problem("minor_skipped", text)


def _format_path(current: Version, target: Version) -> str:
    return ", ".join(hop.version for hop in find_upgrade_path(current, target))


def _removed_feature_problems(spec: ClusterSpec, target: Version) -> Iterator[Problem]:
    """Yield problems for features in use that the target release has removed."""
    incompatibilities = (
        check_proxy_support(spec.bootstrap, target) if spec.proxies else None,
        check_store_support(StoreProtocol(spec.store_protocol), target)
        if spec.is_store
        else None,
    )
    for found in incompatibilities:
        if found is not None:
            yield _problem(found.code, found.text)


def _problem(code: str, text: Text) -> Problem:
    return Problem(field="version", code=code, text=text)
