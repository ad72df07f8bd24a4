"""What a change of a cluster's members would do, and what stands against it."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from clusters.core.concern import Code
from clusters.core.container_settings import SETTINGS, with_settings
from clusters.core.errors import Problem
from clusters.core.health import MemberStatus
from clusters.core.ledger import Ledger, ledger, seconds_of
from clusters.core.lost import is_lost
from clusters.core.member_rules import (
    BREAKS_QUORUM,
    Seen,
    everybody,
    in_turns,
    places,
    quorum_problems,
    who_leaves,
)
from clusters.core.newcomers import newcomers
from clusters.core.operations import OPERATIONS
from clusters.core.option_changes import changed
from clusters.core.plan import Plan, render
from clusters.core.spec import ClusterSpec, CopyFirst, MemberSpec
from clusters.models import Cluster, Observation
from clusters.models.operation import Kind
from clusters.queries.cluster_rows import Mark, facts_of, find_cluster, marks_of
from clusters.queries.confirmation import (
    SettingChange,
    plan_fingerprint,
    setting_changes,
)
from clusters.queries.member_lookup import member_name
from clusters.queries.objections import OBJECTIONS, adoptable, goal_of
from clusters.queries.offers import host_offers
from clusters.queries.previews import PlannedStep, planned_step
from clusters.queries.replacing import assumed
from clusters.queries.upgrades import StretchView, way_of
from clusters.queries.wishes import Question, Wish

_NOBODY: Mapping[str, Any] = {"members": (), "strangers": (), "again": ()}
_OF_THE_LIST = {Kind.ADD, Kind.REMOVE, Kind.RESIZE, Kind.ALIGN}
_OF_RELEASES = {Kind.UPGRADE, Kind.DOWNGRADE}
# With fewer members, a single lost disk can be the end of the data.
_SAFE_SIZE = 3
_RUNS = {MemberStatus.STARTED, MemberStatus.UNREACHABLE, MemberStatus.CRASH_LOOP}


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberChange:
    """A change by what was last seen of the cluster.

    `joining` and `leaving` are members, `size` is the number of voters afterwards, and
    `seconds` is about how long it takes. New members can run on any of the `places`;
    `newcomers` are not in the definition yet. The members run one release (`runs`), of
    which `marks` warn, and another one afterwards (`version`); `way` leads there, and
    on to the newest. `fingerprint` identifies the plan that a user confirms.
    """

    cluster: str
    kind: str
    member: str
    generation: int
    size: int
    joining: tuple[str, ...]
    leaving: tuple[str, ...]
    hosts: tuple[str, ...]
    ledger: Ledger
    seconds: int
    problems: tuple[Problem, ...]
    steps: tuple[PlannedStep, ...]
    text: str
    places: tuple[str, ...] = ()
    newcomers: tuple[MemberSpec, ...] = ()
    request: Mapping[str, Any] = field(default_factory=dict)
    runs: str = ""
    marks: tuple[Mark, ...] = ()
    version: str = ""
    way: tuple[StretchView, ...] = ()
    settings: tuple[SettingChange, ...] = ()
    fingerprint: str = ""

    @property
    def word(self) -> str:
        """What must be typed to confirm it; most changes need nothing."""
        if any(p.code == BREAKS_QUORUM and p.can_accept for p in self.problems):
            return self.cluster
        return self.member if self.kind == Kind.REMOVE else ""


def member_change(name: str, wish: Wish) -> MemberChange:
    """The plan, with all that stands against it; NotFoundError for strangers."""
    cluster = find_cluster(name)
    spec, seen = cluster.to_spec(), _seen(cluster)
    if wish.member:
        wish = replace(wish, member=member_name(spec, wish.member))
    offers = host_offers()
    facts = facts_of(cluster)
    db_size = facts.get("db_size") or 0
    asked = Question(
        spec=spec,
        change_request=wish,
        observed=seen,
        candidates=offers,
        manual_changes=facts.get("by_hand") or {"strangers": [], "missing": []},
        db_size=db_size,
        has_authentication=any(
            note["code"] in {Code.AUTH_ON, Code.LOGGED_IN}
            for note in facts.get("notes", ())
        ),
    )
    problems = tuple(OBJECTIONS[wish.kind](asked))
    is_planned = all(problem.can_accept for problem in problems)
    new, request = _who(asked) if is_planned else ((), _NOBODY)
    target = replace(spec, members=(*spec.members, *new))
    target = OPERATIONS[wish.kind].target(target, request)
    is_membership = wish.kind in _OF_THE_LIST
    steps: Plan = ()
    if is_planned:
        there = () if is_membership else spec.members
        lacking = _lacking(asked, target)
        observed = assumed(target, there, lacking)
        steps = OPERATIONS[wish.kind].planner(target, observed)
    reserves = ledger(spec, target, seen.serving, steps)
    if steps:
        found = quorum_problems(reserves, can_accept=not is_membership)
        needs_none = wish.kind == Kind.START
        problems += () if needs_none else tuple(found)
    named = tuple(request["members"])
    joining = [m for m in target.peers if not m.counts and m.name not in named]
    result = {
        **request,
        "members": sorted(named),  # an election changes only their order
        "joining": [(member.name, member.host) for member in joining],
    }
    return MemberChange(
        cluster=name,
        kind=str(wish.kind),
        member=wish.member,
        generation=cluster.generation,
        size=reserves.after.voters,
        joining=tuple(member.name for member in joining) if steps else (),
        leaving=(*named, *request["strangers"]) if is_membership else (),
        hosts=tuple(dict.fromkeys(member.host for member in joining)),
        ledger=reserves,
        seconds=seconds_of(steps, db_size),
        problems=problems,
        steps=tuple(map(planned_step, steps)),
        text=render(steps),
        places=places(spec, offers),
        newcomers=new,
        request=request,
        settings=setting_changes(spec, request, reserves.after.voters) if steps else (),
        fingerprint=plan_fingerprint(cluster, reserves, result),
        **(_releases(asked) if wish.kind in _OF_RELEASES else {}),
    )


def _releases(asked: Question) -> dict[str, Any]:
    now, goal = asked.spec.version, goal_of(asked)
    found = {"way": way_of(now, goal), "marks": marks_of(now)}
    return {"runs": now, "version": goal, **found}


def _lacking(asked: Question, target: ClusterSpec) -> tuple[str, ...]:
    """The hosts that must get another release first, as far as it is known. Who has an
    image of somebody's own is not."""
    if asked.change_request.kind == Kind.CONFIGURE and target.image != asked.spec.image:
        return asked.spec.hosts
    if asked.change_request.kind not in _OF_RELEASES:
        return ()
    facts = {host: asked.candidates[host].facts for host in asked.spec.hosts}
    return tuple(
        h for h, seen in facts.items() if seen and target.version not in seen.versions
    )


def _seen(cluster: Cluster) -> Seen:
    rows = Observation.objects.filter(member__cluster=cluster).select_related("member")
    looks = {row.member.name: row for row in rows if row.member is not None}
    serving = {name for name, row in looks.items() if row.facts.get("serves")}
    return Seen(
        serving=frozenset(serving),
        running=frozenset(n for n, row in looks.items() if row.status in _RUNS),
        lost=frozenset(
            name
            for name, row in looks.items()
            if name not in serving and is_lost(row.status, row.facts.get("cause", ""))
        ),
        leader=next((n for n in serving if looks[n].facts.get("is_leader")), ""),
        releases=frozenset(
            row.facts["version"] for row in looks.values() if row.facts.get("version")
        ),
    )


def _who(asked: Question) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Who is new, and what the operation is told."""
    if asked.change_request.kind == Kind.ALIGN:
        return _by_hand(asked)
    if asked.change_request.kind == Kind.CONFIGURE:
        settings = with_settings(asked.spec, asked.change_request.container)
        return (), {
            **_NOBODY,
            "members": everybody(asked.spec, asked.observed),
            "options_then": changed(asked.spec.options, asked.change_request.options),
            "container_then": {name: getattr(settings, name) for name in SETTINGS},
        }
    if asked.change_request.kind in _OF_RELEASES:
        then = {
            "version_then": goal_of(asked),
            "image_then": asked.change_request.image,
        }
        members = everybody(asked.spec, asked.observed)
        return (), {**_NOBODY, "members": members, **then, **_copied_first(asked)}
    new, named = _chosen(asked)
    is_small = (
        asked.change_request.kind == Kind.RESIZE
        and asked.change_request.size < _SAFE_SIZE
    )
    copied = _copied_first(asked) if is_small else {}
    return new, {**_NOBODY, "members": named, **copied}


def _copied_first(asked: Question) -> Mapping[str, Any]:
    """A store holds nothing that is worth it."""
    is_wanted = not (asked.change_request.no_snapshot or asked.spec.serves)
    return {"copies_first": CopyFirst.MUST.value} if is_wanted else {}


def _by_hand(asked: Question) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Somebody who was announced and never started may start here."""
    strangers, missing = (
        asked.manual_changes["strangers"],
        asked.manual_changes["missing"],
    )
    if not asked.change_request.keeps:
        ids = [stranger["id"] for stranger in strangers]
        return (), {**_NOBODY, "strangers": ids, "again": missing}
    return adoptable(asked), {**_NOBODY, "members": missing}


def _chosen(asked: Question) -> tuple[tuple[MemberSpec, ...], tuple[str, ...]]:
    """Who is new, and whom the operation is about. What an earlier change has left
    half-way is finished, or goes."""
    spec, wish = asked.spec, asked.change_request
    if wish.member:
        return (), (wish.member,)
    if wish.kind not in _OF_THE_LIST:
        return (), in_turns(spec, asked.observed)
    left = [member.name for member in spec.peers if not member.counts]
    more = 1 if wish.kind == Kind.ADD else wish.size - spec.size
    if more < 0:
        return (), (*left, *who_leaves(spec, -more, asked.observed))
    new = max(more - len(left), 0)
    found = newcomers(spec, new, asked.candidates, hosts=wish.hosts, name=wish.name)
    return found if new else (), tuple(left[more:])
