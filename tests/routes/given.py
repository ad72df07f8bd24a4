"""What a request needs to succeed, if the objects of the audit tests do not suffice.

A preparation gets the URL parameters of tests/web/audit/objects.py, changes the stored
objects, and may return other parameters.
"""

from dataclasses import replace

from allauth.mfa.totp.internal.auth import TOTP, generate_totp_secret
from django.contrib.auth.models import User
from django.utils import timezone

from clusters.actions import authentication, credentials
from clusters.actions.backups import past_keys
from clusters.actions.discovery import tokens
from clusters.actions.external import connect, connection, examination, migrated_source
from clusters.actions.keyspace import export, imports, search, staging, writes
from clusters.actions.members import takeover
from clusters.actions.migration import conflicts, late_writes
from clusters.core.auth.state import AuthState
from clusters.core.backups.import_plan import ImportPart, PlanCounts
from clusters.core.backups.key_comparison import Comparison, KeyCounts
from clusters.core.external.examination import Examination
from clusters.core.external.settings import ConnectionSettings
from clusters.core.keyspace.results import ExportPart, KeyValue, SearchPage, WriteResult
from clusters.core.members.outdated import OutdatedDefinition
from clusters.core.migration.late_writes import HandledWrite, SourceCheck
from clusters.core.migration.results import (
    Conflict,
    ConflictingKey,
    CopyOutcome,
    KeySide,
)
from clusters.core.spec import HostKind
from clusters.core.takeover.survey import TakeoverSurvey
from clusters.core.text import say
from clusters.live_reads import reader
from clusters.models import (
    Cluster,
    Destination,
    ExternalCluster,
    Host,
    Observation,
    RevisionTime,
    Rollout,
    Snapshot,
    SnapshotCopy,
    StepRecord,
)
from tests.routes.rows import CANARY, SAMPLE_UUID
from tests.support import builders
from tests.support.backups.new_destinations import pass_destination_tests


def wait_for_no_worker(monkeypatch):
    for module in (authentication, credentials, tokens, examination, takeover):
        monkeypatch.setattr(module, "MAX_WAIT_SECONDS", 0)
    monkeypatch.setattr(authentication, "BRIEF_WAIT_SECONDS", 0)
    monkeypatch.setattr(reader, "FIND_SECONDS", 0)
    pass_destination_tests(monkeypatch)


def confirm_auth_request(request, *_, **__):
    request.save()
    request.end("kept", result=AuthState().as_json())
    request.refresh_from_db()
    request.delete()
    return request


def copy_every_late_write(_cluster, _kind, result, revision=0, writes=(), **_):
    if result is SourceCheck:
        return SourceCheck(revision=revision, writes=(), is_complete=True)
    if result is Conflict:
        side = KeySide(
            preview=CANARY, is_truncated=False, size=9, mod_revision=9, has_lease=False
        )
        keys = tuple(
            ConflictingKey(key=w.key, source=side, target=None) for w in writes
        )
        return Conflict(fingerprint=f"{writes[-1].revision}-1000-0", keys=keys)
    return tuple(HandledWrite(write=one, outcome=CopyOutcome.PUT) for one in writes)


def answer_for_the_worker(monkeypatch):
    """Give the answers of a worker whose etcd accepts everything."""
    found = Examination(cluster_id="c1", members=(), endpoints=())
    revisions = dict.fromkeys(
        ("revision", "create_revision", "mod_revision", "version"), 1
    )
    answers = {
        WriteResult: WriteResult(revision=2, count=1),
        KeyValue: KeyValue(key="a", value=b"", size=0, **revisions),
        SearchPage: SearchPage(revision=1, total=0, searched=0, results=(), cursor=""),
        ExportPart: ExportPart(revision=1, total=1, text=f"a: {CANARY}", cursor=""),
    }
    compared = Comparison(revision=1, cluster_id="c1", counts=None, keys=(), next=None)
    part = ImportPart(
        revision=1,
        cluster_id="c1",
        counts=KeyCounts(),
        live_count=0,
        keys=(),
        resume_at=None,
        plan=PlanCounts(),
        planned=(),
    )
    survey = TakeoverSurvey(installation="other", definition=_definition())

    def take_over(_actor, name, **_):
        Cluster.objects.filter(name=name).delete()
        return survey

    for module in (connect, connection):
        monkeypatch.setattr(module, "examine_by_worker", lambda *_: found)
    monkeypatch.setattr(authentication, "ask_worker", confirm_auth_request)
    for module in (export, search, writes):
        monkeypatch.setattr(module, "request_once", lambda _c, _k, of, **_: answers[of])
    for module in (conflicts, late_writes, migrated_source):
        monkeypatch.setattr(module, "request_once", copy_every_late_write)
    monkeypatch.setattr(imports, "compare_source", lambda *_: (compared, [part]))
    deleted = replace(compared, counts=KeyCounts(missing=1))
    monkeypatch.setattr(past_keys, "request_once", lambda *_, **__: 1)
    monkeypatch.setattr(past_keys, "compare_source", lambda *_: (deleted, []))
    monkeypatch.setattr(takeover, "survey_takeover", take_over)


def _cluster():
    return Cluster.objects.get(name="a")


def rollout(_values):
    Rollout.objects.create(pk=SAMPLE_UUID, kind=Rollout.APPLY)


def staged(_values):
    actor = builders.make_actor(User.objects.get(username="root"))
    with staging.receive_keys(actor, "a") as incoming:
        return {"file_id": incoming.stage([f"a: {CANARY}".encode()])}


def _definition():
    cluster = _cluster()
    return OutdatedDefinition(
        generation=cluster.generation,
        spec=cluster.to_spec(),
        cluster_id="c1",
        differences=(),
        unrecorded=(),
        unidentified=(),
    )


def _observed(**facts):
    def prepare(_values):
        Observation.keep("degraded", facts, cluster=_cluster())

    return prepare


def outdated(values):
    _observed(outdated=_definition().as_json())(values)


other_id = _observed(found_id="c2")
stranger = _observed(by_hand={"strangers": [{"id": "1f", "name": ""}], "missing": []})


def changed(**columns):
    def prepare(_values):
        Cluster.objects.filter(name="a").update(**columns)

    return prepare


formed = changed(etcd_id="c2")


def stopped(_values):
    facts = builders.member_facts(_cluster().to_spec(), "etcd1", serves=False)
    Observation.keep("stopped", facts, member=_cluster().members.get(name="etcd1"))


def without_quorum(_values):
    builders.record_observations(_cluster(), lost=("etcd1", "etcd2"))


def restored(values):
    earlier = {
        "spec": _cluster().to_spec().as_json(),
        "since": timezone.now().isoformat(),
        "snapshot": Snapshot.objects.get(pk=values["snapshot_id"]).key,
    }
    changed(earlier=earlier)(values)


def external(_values):
    cluster = Cluster.objects.create(
        name="external", size=1, host_kind=HostKind.EXTERNAL, etcd_id="c1"
    )
    row = ExternalCluster(cluster=cluster)
    row.set_settings(ConnectionSettings(endpoints=("http://127.0.0.1:1",)))
    row.save()
    return {"name": "external"}


def shrunk(values):
    found = external(values)
    ExternalCluster.objects.update(size_record={"size": 3})
    facts = {"voters": ["1"], "expected_size": 3}
    Observation.keep("degraded", facts, cluster=Cluster.objects.get(name="external"))
    return found


def second_host(_values):
    builders.host_row("second")
    Host.objects.filter(name="docker").update(advertise_address="10.0.0.1")
    Host.objects.filter(name="second").update(
        address="ssh://root@127.0.0.2", advertise_address="10.0.0.2"
    )


def ssh_host(_values):
    builders.host_row("remote", address="ssh://root@127.0.0.2")
    return {"name": "remote"}


def rolling(_values, **columns):
    plan = {"spec": _cluster().to_spec().as_json()}
    operation = builders.operation_row(kind="upgrade", plan=plan, **columns)
    for number, state in enumerate(("succeeded", "queued"), start=1):
        StepRecord.objects.create(
            operation=operation,
            seq=number,
            kind="stop_member",
            target=f"etcd{number}",
            host="docker",
            state=state,
            cause=say("it is next").as_json(),
        )
    return {"operation_id": operation.pk}


def paused(values):
    return rolling(values, paused_at=timezone.now(), pause_actor="ann")


def at_destination(values):
    snapshot_id = values["remote_snapshot_id"]
    SnapshotCopy.objects.create(
        place=Destination.objects.get(), snapshot_id=snapshot_id
    )
    return {"snapshot_id": snapshot_id}


def sampled_failure(_values):
    builders.end(builders.operation_row(pk=SAMPLE_UUID), "failed")


def with_timed_revision(_values):
    cluster = _cluster()
    times = dict.fromkeys(("lineage", "since", "until"), 1.0)
    RevisionTime.objects.create(
        cluster=cluster, etcd_id=cluster.etcd_id, revision=1, **times
    )


def with_second_factor(values):
    TOTP.activate(User.objects.get(pk=values["user_id"]), generate_totp_secret())
