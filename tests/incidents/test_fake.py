"""Following the panel's advice ends every incident, on the fake driver."""

import itertools
from functools import partial

import pytest
from django.contrib.auth import get_user_model
from django.core.cache import cache
from django.utils.html import escape

from clusters import actions, queries
from clusters.core.errors import BackendError, SpecError, Unavailable
from clusters.core.plan import StepKind
from clusters.core.text import say
from clusters.drivers.memory import MemoryDriver
from clusters.engine import failpoints, sweep
from clusters.engine.health import full_check
from clusters.engine.operations import dispatch
from clusters.models import Cluster, Observation, Operation, Snapshot
from tests.api.conftest import ApiClient
from tests.engine.conftest import ACTOR
from tests.engine.machines import add_machines, create_on_machines, link_machine
from tests.engine.move_helpers import run_to_pause
from tests.incidents.fake_site import FakeSite
from tests.incidents.table import INCIDENTS, MEMBERS, Cure

OLD, NEW = "3.5.36", "3.6.17"
OPERATIONS = {
    "upgrade": lambda site: site.request_change("upgrade", version=NEW),
    "options": lambda site: site.request_change(
        "configure", options={"snapshot_count": 7000}
    ),
    "rotation": lambda site: site.request_change("rotate_ca"),
    "resize": lambda site: site.request_change("resize", size=5),
    "restore": lambda _site: actions.restore_in_place(
        ACTOR, Snapshot.objects.first().pk, confirm="a", accept=["empties_cluster"]
    ),
}
# An incident strikes when the first of these steps is done.
MIDWAY = {StepKind.AWAIT_MEMBER, StepKind.AWAIT_HEALTH}
HALF = len(INCIDENTS) // 2
PAIRS_FOR_CI = list(zip(INCIDENTS, list(INCIDENTS)[HALF:], strict=False))[::4]
DURING_OPERATIONS_FOR_CI = [
    {"operation": "upgrade", "name": "dead machine"},
    {"operation": "options", "name": "hung majority"},
    {"operation": "rotation", "name": "corrupt minority"},
    {"operation": "resize", "name": "lost majority"},
    {"operation": "restore", "name": "killed majority"},
]


class Interrupted(BaseException):
    """Ends a worker between two steps."""


@pytest.fixture
def begin(arrange, world, finish, monkeypatch, saving_works):
    """Return a function that provides a site whose cluster has a history."""

    def make(size, version, has_snapshot):
        if has_snapshot:
            restore(size, version, has_snapshot=False)
            assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
            return
        hosts = add_machines(world, ("",) * (size + 1))
        wanted = {"size": size, "version": version, "tls": True}
        assert finish(create_on_machines("a", hosts[:size], **wanted)).is_over
        get_user_model().objects.create_superuser("ann")

    def restore(size, version, has_snapshot):
        for release in (OLD, NEW, "3.4.45"):
            world.offer_image(f"quay.io/coreos/etcd:v{release}")
        state = (size, version, has_snapshot)
        arrange(f"incidents {state}", lambda: make(*state))
        add_machines(world, ("",) * (size + 1))
        sweep.check_clusters()

    def ask(size=3, version=OLD, *, has_snapshot=False):
        cache.clear()
        restore(size, version, has_snapshot)
        site = FakeSite(world, ApiClient(actions.create_token("ann", "t")), monkeypatch)
        monkeypatch.setattr(
            "clusters.engine.operations.step_runner.MAX_SLICE_SECONDS", 0.01
        )
        return site

    return ask


@pytest.fixture
def prepare(begin, finish):
    """Return a function that provides a site for these incidents, and its revision."""

    def ask(*names):
        needs_changes = "old panel database" in names
        site = begin(has_snapshot=not needs_changes)
        changes = (
            lambda: site.request_change("configure", options={"snapshot_count": 5000}),
            lambda: site.request_change("replace_ca", accept=["breaks_quorum"]),
            lambda: actions.take_snapshot(ACTOR, "a"),
        )
        for change in changes if needs_changes else ():
            assert finish(change()).state == "succeeded"
            sweep.check_clusters()
        spec = Cluster.objects.get().to_spec()
        endpoints = map(spec.endpoint, spec.members)
        return site, max(map(site.world.write, endpoints))

    return ask


def assert_kept(site, revision):
    assert "from_snapshot" not in site.accepted
    observations = Observation.objects.filter(member__isnull=False)
    assert min(row.facts["revision"] for row in observations) >= revision
    site.await_repairs()


@pytest.mark.parametrize("name", INCIDENTS)
def test_the_advice_is_the_mildest_cure(prepare, name):
    site, revision = prepare(name)
    incident = INCIDENTS[name]
    incident.inflict(site)
    assert incident.is_cured_by(site.follow()), site.actions
    assert_kept(site, revision)


@pytest.mark.parametrize("name", ["dead machine", "dead majority"])
def test_the_advice_waits_for_a_slow_host_check(prepare, monkeypatch, name):
    site, revision = prepare(name)
    incident = INCIDENTS[name]
    slow = Cluster.objects.get().members.get(name=MEMBERS[0]).host
    observe_host, checks = full_check.observe_host, itertools.count()

    def observe_late(host):
        if host != slow or next(checks) >= 4:
            observe_host(host)

    monkeypatch.setattr(full_check, "observe_host", observe_late)
    incident.inflict(site)
    assert incident.is_cured_by(site.follow()), site.actions
    assert len(site.actions) == 1
    assert_kept(site, revision)


def list_refusals(name):
    """Return the codes with which the preview, and then the request, are refused."""
    accept = ["member_not_lost"]
    if name == "dead machine":
        preview = queries.preview_replacement("a", MEMBERS[0])
        request = partial(actions.replace_member, ACTOR, "a", MEMBERS[0], accept=accept)
    else:
        preview = queries.preview_recovery("a")
        request = partial(actions.recover_cluster, ACTOR, "a", confirm="a")
    codes = [problem.code for problem in preview.problems if not problem.can_accept]
    with pytest.raises(SpecError) as refused:
        request()
    return [*codes, refused.value.code]


@pytest.mark.parametrize("name", ["dead machine", "dead majority"])
def test_preview_request_and_advice_all_wait_for_the_hosts_check(prepare, name):
    site, _ = prepare(name)
    INCIDENTS[name].inflict(site)
    sweep.check_clusters()

    assert list_refusals(name) == ["host_check_pending"] * 2
    step = site.api.found("/clusters/a/")["next_act"]
    assert (step["offer"], step["fallback"]) == ("hosts", "")
    assert "checking again" in step["does"]

    sweep.check_hosts()
    assert site.api.found("/clusters/a/")["next_act"]["fallback_request"]


def test_a_replacement_on_a_chosen_host_needs_no_verdict(prepare):
    site, _ = prepare("dead machine")
    INCIDENTS["dead machine"].inflict(site)
    sweep.check_clusters()
    preview = queries.preview_replacement("a", MEMBERS[0], "m4")
    assert [problem.code for problem in preview.problems] == ["member_not_lost"]


@pytest.mark.parametrize("error", [Unavailable, BackendError])
@pytest.mark.parametrize("name", ["dead machine", "dead majority"])
def test_members_leave_a_host_that_fails_only_their_clusters_checks(
    prepare, monkeypatch, name, error
):
    site, revision = prepare(name)
    incident, call = INCIDENTS[name], MemoryDriver._call

    def fail_for_members(driver, method, *arguments):
        is_member = any(str(one).startswith("a-") for one in arguments)
        if driver._socket_path.endswith("-m1") and is_member:
            raise error(say("The engine cannot inspect it."), code="host_refused")
        return call(driver, method, *arguments)

    incident.inflict(site)
    link_machine(site.world, "m1")
    monkeypatch.setattr(MemoryDriver, "_call", fail_for_members)

    assert incident.is_cured_by(site.follow()), site.actions
    assert len(site.actions) == 1
    assert "m1" not in Cluster.objects.get().to_spec().hosts
    assert Observation.objects.get(host__name="m1").status == "usable"
    assert_kept(site, revision)


@pytest.mark.extended(unless=lambda case: case["pair"] in PAIRS_FOR_CI)
@pytest.mark.parametrize(
    "pair", list(itertools.combinations(INCIDENTS, 2)), ids=" and ".join
)
def test_the_advice_cures_two_incidents_at_once(prepare, pair):
    site, revision = prepare(*pair)
    # Aging certificates needs the current CAs, and an old database would undo what the
    # other incidents enter in the panel.
    order = sorted(pair, key=lambda name: ("expired" not in name, "old" not in name))
    first, second = (INCIDENTS[name] for name in order)
    ended = first.inflict(site) | second.inflict(site, MEMBERS[::-1])
    cure = site.follow()
    if len(ended) < 2:
        assert cure <= max(first.cure, second.cure)
    elif "old panel database" not in pair:
        assert cure == Cure.RECOVER
    if len(ended) < 3 and cure != Cure.NO_WAY_OUT:
        assert_kept(site, revision)


@pytest.mark.extended(unless=DURING_OPERATIONS_FOR_CI)
@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize("name", INCIDENTS)
def test_the_advice_cures_an_incident_during_an_operation(
    prepare, client, finish, monkeypatch, name, operation
):
    site, revision = prepare(name)
    incident = INCIDENTS[name]
    started = OPERATIONS[operation](site)
    run_until_interrupted(started, monkeypatch)
    changed = started.steps.filter(kind=StepKind.START_MEMBER, state="succeeded")
    first = {step.target for step in changed}
    # A resize adds a member to etcd1's machine, so losing that one is no minority.
    members = MEMBERS[::-1] if operation == "resize" else MEMBERS
    incident.inflict(site, tuple(sorted(members, key=lambda name: name not in first)))
    assert site.follow() <= max(incident.cure, Cure.RESTART)
    if (name, operation) == ("old panel database", "upgrade"):
        # The cluster is healthy on two releases; automatic repair upgrades no member.
        assert queries.cluster_page("a").drift
        assert f"/clusters/a/upgrade/?version={NEW}" in read_page(client)
        assert finish(OPERATIONS["upgrade"](site)).state == "succeeded"
        site.observe()
    assert_kept(site, 0 if operation == "restore" else revision)


def read_page(client):
    client.force_login(get_user_model().objects.get(username="ann"))
    return client.get("/clusters/a/").text


def run_until_interrupted(operation, monkeypatch):
    """Run the operation up to the interruption, and release it as a worker would."""

    def interrupt(kind, boundary):
        if kind in MIDWAY and boundary == "after_record":
            raise Interrupted

    for _ in range(100):
        try:
            with monkeypatch.context() as patch:
                patch.setattr(failpoints, "trigger_failpoint", interrupt)
                dispatch.advance_operation(operation.pk)
        except Interrupted:
            Operation.objects.update(owner="", lease_until=None)
            return
        Operation.objects.update(next_run_at=operation.created_at)
    raise AssertionError(queries.operation_progress(operation.pk))


def test_a_cancelled_upgrade_keeps_the_version_that_a_replacement_needs(
    begin, monkeypatch
):
    site = begin()
    started = OPERATIONS["upgrade"](site)
    for _ in range(2):
        run_until_interrupted(started, monkeypatch)
    site.lose(started.request["members"][-1])
    sweep.check_clusters()
    actions.cancel_operation(ACTOR, started.pk)
    assert site.follow() == Cure.REPLACE
    page = queries.cluster_page("a")
    assert [page.version, *(member.version for member in page.members)] == [NEW] * 4


@pytest.mark.parametrize("name", ["hung majority", "dead machine"])
def test_a_paused_operation_is_cancelled_first(begin, client, monkeypatch, name):
    site, incident = begin(), INCIDENTS[name]
    started = OPERATIONS["options"](site)
    run_until_interrupted(started, monkeypatch)
    actions.pause_operation(ACTOR, started.pk)
    assert run_to_pause(started).paused_at
    incident.inflict(site)
    other_advice = site.observe()["verdict"]["do"]
    assert escape(other_advice) not in read_page(client)
    assert site.follow() <= incident.cure
    assert site.actions[0] == "watch"


def test_the_plan_of_a_restart_counts_the_members_that_only_lack_a_quorum(begin):
    site = begin()
    INCIDENTS["hung majority"].inflict(site)
    site.observe()
    plan = queries.member_change("a", queries.ChangeRequest(kind="restart"))
    assert (plan.ledger.now.has_quorum, plan.ledger.after.survives) == (False, 1)


def test_the_panel_says_so_if_no_data_is_left(begin):
    site = begin()
    site.lose(*MEMBERS)
    assert (site.follow(), site.actions) == (Cure.NO_WAY_OUT, [])


@pytest.mark.parametrize("fault", ["lose", "power_off"])
def test_two_of_five_are_replaced_although_etcd_adds_none_while_one_is_down(
    begin, fault
):
    site = begin(size=5, version="3.4.45")
    getattr(site, fault)("etcd1", "etcd2")
    assert (site.follow(), site.actions) == (Cure.REPLACE, ["remove", "replace"])
