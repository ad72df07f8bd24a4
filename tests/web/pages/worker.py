"""The answers of a worker, for the pages that would ask one to read from etcd."""

from dataclasses import asdict, replace

from clusters.actions import authentication
from clusters.actions.external import connect, connection
from clusters.core.auth.permissions import Access, KeyRange, Permission
from clusters.core.auth.state import AuthState
from clusters.core.backups import key_comparison as comparison
from clusters.core.backups.import_plan import PlanCounts, PlannedKey
from clusters.core.backups.new_destination import TEST_DESTINATION
from clusters.core.errors import ConflictError, NotFoundError, Problem
from clusters.core.external.examination import Examination, ExaminedEndpoint
from clusters.core.external.members import ExternalMember
from clusters.core.keyspace import results
from clusters.core.keyspace.wire import KeyRequest, from_wire, to_wire
from clusters.core.members.outdated import OutdatedDefinition
from clusters.core.preflight import PreflightLevel, PreflightResult
from clusters.core.provisioning.dependents import FIND_DEPENDENTS
from clusters.core.takeover import survey
from clusters.core.text import say
from clusters.live_reads.errors import no_worker_error
from clusters.live_reads.reader import LiveReader, Read
from clusters.web.clusters import takeover
from tests.support import builders

KEY, DELETED_KEY = "/app/config.json", "/app/old.json"
REVISION = 40
LEASE = "694d77aa9e38260f"
USERS = AuthState(
    enabled=True,
    users={
        "root": ("root",),
        "web-app": ("app-keys",),
        "no-roles": (),
        "shop-1": ("shop-1",),
    },
    roles={
        "root": (),
        "shop-1": (Permission(keys=KeyRange.of_prefix(b"/shop-1/")),),
        "app-keys": (
            Permission(keys=KeyRange.of_prefix(b"/app/")),
            Permission(keys=KeyRange(b"/feature-flags"), access=Access.READ),
            Permission(keys=KeyRange(b"/a", b"/c"), access=Access.WRITE),
        ),
    },
)


def answer_as_worker(monkeypatch):
    """Answer every request to a worker at once, without a broker."""
    monkeypatch.setattr(LiveReader, "start", _read)
    monkeypatch.setattr(authentication, "_request_from_worker", lambda *_: USERS)
    for module in (connect, connection):
        monkeypatch.setattr(module, "examine_by_worker", _examine)
    monkeypatch.setattr(takeover, "survey_takeover", _survey)


def _value(revision=REVISION):
    value = b'{"pool-size": %d}' % revision
    return results.KeyValue(
        key=KEY,
        value=value,
        size=len(value),
        revision=revision,
        create_revision=10,
        mod_revision=revision,
        version=revision // 10,
        lease=LEASE,
        lease_ttl=45,
    )


def _compared(state, *, lease_expired=False):
    return comparison.ComparedKey(
        key=f"/app/{state}.json",
        state=state,
        snapshot_size=None if state == "added" else 18,
        live_size=None if state == "missing" else 20,
        lease_expired=lease_expired,
    )


_LISTING = {"prefix": "/app/", "revision": REVISION}
_FOLDER = {"key": "/app/jobs/", "name": "jobs/", "is_folder": True}
_ENTRY = {"key": KEY, "name": "config.json", "mod_revision": REVISION, "version": 4}
_ANSWERS = {
    FIND_DEPENDENTS: (),
    KeyRequest.LIST: results.KeyPage(
        **_LISTING,
        total=1204,
        entries=(
            results.KeyEntry(**_FOLDER, count=1200),
            results.KeyEntry(key="/app/locks/", name="locks/", is_folder=True),
            results.KeyEntry(**_ENTRY, size=17, preview="42", lease=LEASE),
            results.KeyEntry(key="/app/big.bin", name="big.bin", mod_revision=9),
        ),
        cursor="next",
    ),
    KeyRequest.HISTORY: results.KeyHistory(
        key=KEY, versions=(_value(), _value(30)), is_compacted=True
    ),
    KeyRequest.DELETION: 35,
    KeyRequest.LEASES: results.LeasePage(
        total=1,
        matched=1,
        leases=(
            results.Lease(id=LEASE, ttl=45, granted_ttl=60, key_count=9, keys=(KEY,)),
        ),
    ),
    KeyRequest.SPACE: results.SpaceUsage(
        **_LISTING,
        count=1204,
        size=900_000,
        is_estimate=True,
        rows=(
            results.SpaceRow(**_FOLDER, count=1200, size=800_000, is_estimate=True),
            results.SpaceRow(
                key=KEY, name="config.json", is_folder=False, count=1, size=17
            ),
        ),
        other_count=3,
        other_size=99_983,
    ),
    KeyRequest.COUNT: results.PrefixCount(**_LISTING, count=1204, keys=(KEY,) * 11),
    KeyRequest.ABSENT: (KEY,),
    KeyRequest.OLDEST: 1,
    KeyRequest.MEMBER_COUNT: 1204,
    KeyRequest.PAST_COUNT: 1505,
    KeyRequest.DELETES: results.PastDeletes(
        deletes=(results.PastDelete(before=34, last=35, keys=301, sample=(KEY,)),)
    ),
    KeyRequest.SEARCH: results.SearchPage(
        revision=REVISION,
        total=1204,
        searched=600,
        results=(results.KeyMatch(key=KEY, mod_revision=30, size=17, preview="42"),),
        cursor="next",
    ),
    comparison.COMPARE_KEYS: comparison.ComparisonPart(
        revision=REVISION,
        cluster_id="c1",
        counts=comparison.KeyCounts(
            missing=7, changed=1, unchanged=5, missing_lease_expired=1, changed_leased=1
        ),
        live_count=7,
        keys=(
            _compared("missing", lease_expired=True),
            *(replace(_compared("missing"), key=f"/app/{n}") for n in range(6)),
            _compared("changed"),
            _compared("added"),
        ),
        resume_at=None,
    ),
    comparison.COMPARE_VALUES: comparison.ComparedValues(
        revision=REVISION,
        cluster_id="c1",
        key=_compared("changed"),
        snapshot_value=_value(30).value,
        live_value=_value().value,
    ),
}
_PLAN = {
    "plan": PlanCounts(added=1, changed=1, leased_targets=1, may_change=300),
    "planned": tuple(
        PlannedKey(**asdict(_compared(state)), old_key=KEY, action=action)
        for state, action in (("missing", "add"), ("changed", "change"))
    ),
}


def _read(_reader, kind, host, params, **_):
    read = Read(kind=kind, host=host, params=params, is_done=True)
    if kind == KeyRequest.PUT:
        text = say("The key was changed by another client.")
        read.error = ConflictError(text, code="key_changed")
    elif kind == TEST_DESTINATION:
        read.error = no_worker_error()
    elif kind == KeyRequest.LIST and from_wire(bytes, params["prefix"]) == b"/none/":
        read.result = to_wire(replace(_ANSWERS[kind], total=0, entries=(), cursor=""))
    elif kind == comparison.COMPARE_KEYS and "file" in params:
        read.result = to_wire(_ANSWERS[kind]) | {
            k: to_wire(v) for k, v in _PLAN.items()
        }
    elif kind != KeyRequest.VALUE:
        read.result = to_wire(_ANSWERS[kind])
    elif (key := from_wire(bytes, params["key"]).decode()) == DELETED_KEY and (
        not params["revision"]
    ):
        read.error = NotFoundError(say("Try again."), code="no_such_key")
    else:
        read.result = to_wire(replace(_value(params["revision"] or REVISION), key=key))
    return read


def _examine(settings, *_):
    url, other = settings.endpoints[0], "http://10.0.7.2:2379"
    warning = PreflightResult(
        code="endpoint_failing", level=PreflightLevel.WARN, text=say("Not checked yet.")
    )
    return Examination(
        cluster_id="c9",
        members=(
            ExternalMember(id="a1", name="cp-1", client_urls=(url,), endpoint=url),
            ExternalMember(id="a2", name="cp-2", client_urls=(other,)),
        ),
        endpoints=(ExaminedEndpoint(url=url, member_ids=("a1",)),),
        versions=("3.6.17",),
        db_size=30 << 20,
        revision=REVISION,
        unconfirmed_urls=(other,),
        warnings=(warning,),
    )


def _survey(_actor, name, **_):
    note = say(
        "{name} is not running. It stays stopped until a user starts it.", name="etcd3"
    )
    definition = OutdatedDefinition(
        generation=0,
        spec=builders.spec(name=name),
        cluster_id="c8",
        differences=(note,),
        unrecorded=(),
        unidentified=(),
    )
    problem = Problem(
        field="name",
        code=survey.HOST_MISSING,
        text=note,
        can_accept=name == "other-panel",
    )
    return survey.TakeoverSurvey(
        installation="5f" * 16, definition=definition, problems=(problem,)
    )
