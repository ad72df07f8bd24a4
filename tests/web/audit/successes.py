"""What a route needs in order to succeed, if the stored objects do not suffice."""

from collections.abc import Callable
from dataclasses import dataclass, field

from allauth.mfa.totp.internal.auth import TOTP, generate_totp_secret
from django.contrib.auth.models import User
from django.core.files.base import ContentFile
from django.utils import timezone

from clusters.actions import authentication
from clusters.actions.external import connect, connection
from clusters.actions.keyspace import export, imports, search, staging, writes
from clusters.actions.members import takeover
from clusters.core.auth.state import AuthState
from clusters.core.backups.key_comparison import Comparison, KeyCounts
from clusters.core.external.examination import Examination
from clusters.core.external.settings import ConnectionSettings
from clusters.core.keyspace.results import ExportPart, KeyValue, SearchPage, WriteResult
from clusters.core.members.outdated import OutdatedDefinition
from clusters.core.spec import HostKind
from clusters.core.takeover.survey import Survey
from clusters.core.text import say
from clusters.models import (
    Cluster,
    ExternalCluster,
    Host,
    Observation,
    Place,
    PlaceCopy,
    RevisionTime,
    Rollout,
    Snapshot,
    StepRecord,
)
from tests import builders
from tests.web.audit.objects import CANARY
from tests.web.test_role_matrix import SAMPLE_UUID


@dataclass(frozen=True)
class Success:
    """`prepare` changes the stored objects, and may return other URL parameters."""

    prepare: Callable[[dict], dict | None] = lambda _values: None
    body: dict = field(default_factory=dict)
    query: str = ""
    # The only method to which this applies, if the route has several
    method: str = ""
    # The request carries a snapshot file.
    uploads: bool = False
    # False if the form of a GET would preview another change.
    shows_form: bool = True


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
    survey = Survey(installation="other", definition=_definition())

    def take_over(_actor, name, **_):
        Cluster.objects.filter(name=name).delete()
        return survey

    for module in (connect, connection):
        monkeypatch.setattr(module, "examine_by_worker", lambda *_: found)
    monkeypatch.setattr(authentication, "_request_from_worker", lambda *_: AuthState())
    for module in (export, search, writes):
        monkeypatch.setattr(module, "request_once", lambda _c, _k, of, **_: answers[of])
    monkeypatch.setattr(imports, "compare_source", lambda *_: (compared, KeyCounts()))
    monkeypatch.setattr(takeover, "survey_takeover", take_over)


def _cluster():
    return Cluster.objects.get(name="a")


def _formed(_values):
    Cluster.objects.filter(name="a").update(etcd_id="c2")


def _rollout(_values):
    Rollout.objects.create(pk=SAMPLE_UUID, kind=Rollout.APPLY)


def _staged(_values):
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


def _outdated(values):
    _observed(outdated=_definition().as_json())(values)


def _changed(**columns):
    def prepare(_values):
        Cluster.objects.filter(name="a").update(**columns)

    return prepare


def _stopped(_values):
    facts = builders.member_facts(_cluster().to_spec(), "etcd1", serves=False)
    Observation.keep("stopped", facts, member=_cluster().members.get(name="etcd1"))


def _without_quorum(_values):
    builders.record_observations(_cluster(), lost=("etcd1", "etcd2"))


def _restored(values):
    earlier = {
        "spec": _cluster().to_spec().as_json(),
        "since": timezone.now().isoformat(),
        "snapshot": Snapshot.objects.get(pk=values["snapshot_id"]).key,
    }
    _changed(earlier=earlier)(values)


def _external(_values):
    cluster = Cluster.objects.create(
        name="external", size=1, host_kind=HostKind.EXTERNAL, etcd_id="c1"
    )
    external = ExternalCluster(cluster=cluster)
    external.set_settings(ConnectionSettings(endpoints=("http://127.0.0.1:1",)))
    external.save()
    return {"name": "external"}


def _second_host(_values):
    builders.host_row("second")
    Host.objects.filter(name="docker").update(advertise_address="10.0.0.1")
    Host.objects.filter(name="second").update(
        address="ssh://root@127.0.0.2", advertise_address="10.0.0.2"
    )


def _ssh_host(_values):
    builders.host_row("remote", address="ssh://root@127.0.0.2")
    return {"name": "remote"}


def _rolling(*, is_paused):
    def prepare(_values):
        paused = {"paused_at": timezone.now(), "pause_actor": "ann"}
        plan = {"spec": _cluster().to_spec().as_json()}
        operation = builders.operation_row(
            kind="upgrade", plan=plan, **(paused if is_paused else {})
        )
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

    return prepare


def _at_destination(values):
    snapshot_id = values["remote_snapshot_id"]
    PlaceCopy.objects.create(place=Place.objects.get(), snapshot_id=snapshot_id)


def _sampled_failure(_values):
    builders.end(builders.operation_row(pk=SAMPLE_UUID), "failed")


def _with_timed_revision(_values):
    cluster = Cluster.objects.get(name="a")
    times = dict.fromkeys(("lineage", "since", "until"), 1.0)
    RevisionTime.objects.create(
        cluster=cluster, etcd_id=cluster.etcd_id, revision=1, **times
    )


def _with_second_factor(values):
    TOTP.activate(User.objects.get(pk=values["user_id"]), generate_totp_secret())


_ENDPOINT = "http://127.0.0.1:9"
_SELECTION = {"which": "missing", "revision": 1}
_LOSES_AUTH = {"accept": ["disables_authentication"]}
_PASSWORD = {"password": CANARY, "repeated": CANARY}
# By regular expression for the route. A query may name URL parameters in braces.
SUCCESSES = {
    r"accounts/second-factor/reset/.*": Success(_with_second_factor),
    r"clusters/(new|import)/|api/v1/(clusters|clusters/import|destinations|places)/"
    r"|api/v1/discovery/stores/": Success(body={"name": "b"}),
    r"connect-cluster/": Success(body={"endpoints": _ENDPOINT, "intent": "save"}),
    r"api/v1/external-clusters/": Success(body={"name": "b"}),
    r"clusters/.*/connection/": Success(
        _external, {"endpoints": _ENDPOINT, "intent": "save"}
    ),
    r"api/.*/connection/": Success(_external, {"endpoints": [_ENDPOINT]}),
    r"clusters/.*/(maintenance|keys/writes)/": Success(_external, {"allowed": "on"}),
    r"api/.*/(maintenance|keys/writes)/": Success(_external),
    r"clusters/.*/keys/(edit|delete|delete-prefix)/": Success(query="?key=a&prefix=a"),
    r".*rollouts/<.*": Success(_rollout),
    r"rollouts/upgrade/": Success(_formed, query="?cluster=a", shows_form=False),
    r"api/v1/(apply|upgrades)/": Success(_formed),
    r"(clusters/.*/)?maintenance-window/": Success(body={"start": "1", "end": "2"}),
    r"clusters/.*/auto-defragment/": Success(body={"accept": "disk_space_unknown"}),
    r".*/keys/search/": Success(body={"value": CANARY}),
    r".*/keys/delete-selected/": Success(body={"selected": "1:a", "confirm": ""}),
    r"api/.*/keys/import/": Success(body={"a": CANARY}),
    r"clusters/.*/keys/import/": Success(body={"file": ContentFile(b"a: 1", "a.yaml")}),
    r".*/keys/import/<.*": Success(
        _staged, {"intent": "import"}, "?prefix=&new_prefix="
    ),
    r".*/(credentials|login)/": Success(body={"accept": ["login_untested"]}),
    r"api/.*/auth/users/.*": Success(body={"password": CANARY}),
    r"api/.*/auth/roles/<.*": Success(body={"grant": [{"key": "a"}]}),
    r"clusters/.*/auth/user/": Success(body=_PASSWORD, query="?name=app"),
    r"clusters/.*/auth/role/": Success(
        body={"key": "a", "access": "read", "scope": "key"}, query="?name=app"
    ),
    r"clusters/.*/auth/remove-.*": Success(query="?name=app"),
    r"api/.*/members/": Success(body={"accept": ["size_even"]}),
    r"api/.*/members/<str:member>/": Success(query="?accept=size_even&confirm=etcd1"),
    r"api/.*/replace/": Success(body={"accept": ["member_not_lost"]}),
    r"api/.*/drain/": Success(_second_host, {"accept": ["store_stays"]}),
    r".*/(move|spread|drain)/": Success(_second_host),
    r".*/start/": Success(_stopped),
    r".*/(sync-members|align)/": Success(
        _observed(by_hand={"strangers": [{"id": "1f", "name": ""}], "missing": []})
    ),
    r"clusters/.*/options/": Success(
        body={"options.log_level": "warn"}, shows_form=False
    ),
    r".*/upgrade/": Success(_changed(version="3.5.36")),
    r".*/enable-tls/": Success(_changed(tls={})),
    r".*/adopt/": Success(_outdated),
    r".*/accept-id/": Success(_observed(found_id="c2")),
    r".*/take-over/": Success(body={"confirm": "a"}),
    r".*/undo-restore/": Success(_restored, _LOSES_AUTH),
    r".*/recover/": Success(_without_quorum),
    r"clusters/.*/restore-keys/": Success(
        body=_SELECTION, query="?prefix=a&snapshot={snapshot_id}"
    ),
    r".*/point-in-time/": Success(_with_timed_revision, {"revision": 1}),
    r".*/fetch/": Success(_at_destination),
    r"hosts/.*/accept-key/": Success(_ssh_host, {"host_key": "SHA256:" + "A" * 43}),
    r"(api/v1/)?snapshots/(upload/)?": Success(uploads=True),
    r"api/.*/snapshots/.*/restore/": Success(body={"in_place": True, **_LOSES_AUTH}),
    r"stores/.*/token/": Success(lambda _values: {"name": "registry"}, {"size": 3}),
    r"stores/.*/delete/": Success(body={"confirm": "prod"}),
    r"api/v1/discovery/stores/<str:name>/": Success(
        query="?confirm=prod", method="delete"
    ),
    r"operations/dismiss/": Success(_sampled_failure),
    r".*/(cancel|pause)/": Success(_rolling(is_paused=False)),
    r".*/(resume|roll-back-member|take-back)/": Success(_rolling(is_paused=True)),
}
