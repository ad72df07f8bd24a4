"""Enabling TLS and rotating the CAs on the fake engine."""

import json
import os
import signal
from datetime import timedelta

import pytest
from cryptography import x509
from django.core.management import call_command
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.errors import ConflictError
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.plan import StepKind
from clusters.core.request import DiscoveryRequest
from clusters.core.tls.files import CRL_FILE
from clusters.core.tls_state import INITIAL_TLS, NO_TLS, TlsMode, TlsState
from clusters.engine import failpoints, sweep
from clusters.engine.operations import dispatch, step_runner
from clusters.management.provisioning import ProvisioningCommand
from clusters.models import (
    CertificateAuthority,
    ClientCertificate,
    Cluster,
    DroppedAuthority,
    MemberCertificate,
    Operation,
    Snapshot,
)
from clusters.models.secrets.credentials import encrypt_login
from clusters.models.secrets.encryption import encrypt_fields
from clusters.pki.certificates import CA_LIFETIME, create_ca
from clusters.queries import ChangeRequest
from tests.engine.change_helpers import assert_healthy, get_rejection_codes
from tests.engine.conftest import ACTOR
from tests.engine.failpoint_runs import run_in_child, wait_for_status
from tests.pki.authorities import intermediate

MIXED = TlsState(mode=TlsMode.MIXED, trusted=(1,), issuer=1)
ROTATING = TlsState(mode=TlsMode.ON, trusted=(1, 2), issuer=1)
ROTATED = TlsState(mode=TlsMode.ON, trusted=(2,), issuer=2)
ACCEPT = ["closes_http", "drops_certificates"]
AT_ONCE = {"accept": ["breaks_quorum"], "confirm": "a"}


@pytest.fixture
def succeed(change):
    def run(kind, member="", **fields):
        done = change(kind, member, **{"accept": ACCEPT} | fields)
        assert done.state == "succeeded", done
        return done

    return run


def request(kind):
    return actions.change_members(ACTOR, "a", ChangeRequest(kind=kind), accept=ACCEPT)


def assert_state(state, *warnings, size=3):
    """Check the definition, the stored CAs, the health and the warnings."""
    sweep.check_clusters()
    spec = Cluster.objects.get(name="a").to_spec()
    assert (spec.tls, {member.tls for member in spec.members}) == (state, {None})
    stored = CertificateAuthority.objects.values_list("generation", flat=True)
    assert tuple(stored) == state.trusted
    assert_healthy(size)
    assert tuple(w.code for w in queries.cluster_page("a").warnings) == warnings


def add_certificate(name, **fields):
    expiry = {"expires_at": timezone.now() + timedelta(days=200)}
    authority = CertificateAuthority.objects.get(generation=1)
    serial = f"{ClientCertificate.objects.count() + 1:x}"
    ClientCertificate.objects.create(
        authority=authority, name=name, serial=serial, **expiry | fields
    )


def identities():
    page = queries.cluster_page("a")
    return page.cluster_id, [member.id for member in page.members]


def test_enabling_keeps_all_ids_and_warns_between_the_stages(cluster, succeed):
    before = identities()

    succeed("enable_tls")
    assert_state(MIXED, "tls_unfinished")
    assert get_rejection_codes("finish_tls") == ["closes_http"]
    succeed("finish_tls")

    assert_state(INITIAL_TLS)
    assert identities() == before
    spec = Cluster.objects.get().to_spec()
    assert [f"{spec.member_id(m):x}" for m in spec.members] == before[1]
    succeed("resize", size=5)
    assert_state(INITIAL_TLS, size=5)


@pytest.mark.parametrize(
    ("tls", "first", "undo", "state"),
    [
        (False, "enable_tls", "undo_tls", NO_TLS),
        (True, "rotate_ca", "undo_rotation", INITIAL_TLS),
    ],
)
def test_a_first_stage_can_be_undone(form, succeed, tls, first, undo, state):
    form(first, tls=tls)
    succeed(undo)
    assert_state(state)


def test_finishing_a_rotation_lists_the_certificates_that_stop_working(form, succeed):
    form("rotate_ca", tls=True)
    assert_state(ROTATING, "rotation_unfinished")
    add_certificate("valid")
    add_certificate("revoked", revoked_at=timezone.now())
    add_certificate("expired", expires_at=timezone.now())

    plan = queries.member_change("a", ChangeRequest(kind="finish_rotation"))
    (warning,) = plan.problems
    assert str(warning.text).endswith("will stop working (1): valid (1).")
    assert get_rejection_codes("finish_rotation") == ["drops_certificates"]
    succeed("finish_rotation")

    assert_state(ROTATED)
    assert not ClientCertificate.objects.exists()
    assert MemberCertificate.objects.count() == 3


@pytest.mark.extended(unless=lambda case: case["change_of_state"][0] == "rotate_ca")
@pytest.mark.parametrize(
    "change_of_state",
    [
        ("enable_tls", "finish_tls", MIXED, "tls_unfinished", INITIAL_TLS),
        ("rotate_ca", "finish_rotation", ROTATING, "rotation_unfinished", ROTATED),
    ],
    ids=lambda row: row[0],
)
def test_other_operations_go_on_between_the_stages(
    form, succeed, finish, world, change_of_state
):
    first, second, between, warning, after = change_of_state
    form(tls=between.is_rotating, version="3.5.36")
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    earlier = Snapshot.objects.get()
    succeed(first)

    world.remove("a-etcd2")
    sweep.check_clusters()
    assert finish(Operation.objects.get(kind="repair")).state == "succeeded"
    replace = actions.replace_member(ACTOR, "a", "etcd3", accept=["member_not_lost"])
    assert finish(replace).state == "succeeded"
    succeed("resize", size=5)
    succeed("upgrade")
    restore = actions.restore_in_place(
        ACTOR, earlier.pk, confirm="a", accept=["empties_cluster"]
    )
    assert finish(restore).state == "succeeded"
    assert_state(between, warning, size=5)
    succeed(second)
    assert (
        finish(
            actions.undo_restore(ACTOR, "a", confirm="a", accept=["empties_cluster"])
        ).state
        == "succeeded"
    )

    assert_state(after, size=5)


@pytest.mark.extended(unless=lambda case: case["stage"][0] == "finish_tls")
@pytest.mark.parametrize(
    "stage",
    [
        ("enable_tls", NO_TLS, MIXED),
        ("finish_tls", MIXED, INITIAL_TLS),
        ("rotate_ca", INITIAL_TLS, ROTATING),
    ],
    ids=lambda row: row[0],
)
def test_a_member_that_does_not_start_rolls_the_stage_back(
    form, succeed, finish, world, stage
):
    kind, before, after = stage
    form(*(["enable_tls"] if before == MIXED else []), tls=before == INITIAL_TLS)
    operation = request(kind)
    world.die_on_start(f"a-{operation.request['members'][1]}", ["fatal"])

    assert finish(operation).state == "failed"

    assert_state(before, *(["tls_unfinished"] if before == MIXED else []))
    assert finish(actions.retry_operation(ACTOR, operation.pk)).state == "succeeded"
    assert Cluster.objects.get().to_spec().tls == after


@pytest.mark.parametrize("seq", [3, 12])
def test_a_cancelled_second_stage_keeps_the_old_certificates_working(
    form, succeed, finish, monkeypatch, seq
):
    form("rotate_ca", tls=True)
    operation, record = request("finish_rotation"), step_runner.StepRunner._record

    def cancel_after(runner, updated, lines):
        record(runner, updated, lines)
        if any(step.seq == seq for step in updated):
            actions.cancel_operation(ACTOR, operation.pk)

    with monkeypatch.context() as patch:
        patch.setattr(step_runner.StepRunner, "_record", cancel_after)
        assert finish(operation).state == "cancelled"

    spec = Cluster.objects.get().to_spec()
    assert {spec.tls_of(member).trusted for member in spec.members} == {(1, 2)}
    assert_healthy(3)
    succeed("finish_rotation")
    assert_state(ROTATED)


@pytest.mark.guarantee
def test_a_rotation_survives_a_worker_killed_at_each_step(form, succeed):
    """Each worker dies after it has done one step, before it records the result."""
    form(tls=True)
    for kind in ("rotate_ca", "finish_rotation"):
        operation, kills = request(kind), 0
        while not operation.is_over:
            status = wait_for_status(run_in_child(lambda: _die_at(operation, kills)))  # noqa: B023
            kills += os.WIFSIGNALED(status)
            operation.refresh_from_db()
        assert (operation.state, kills) == ("succeeded", operation.steps.count())
        sweep.check_clusters()
    assert_state(ROTATED)


def _die_at(operation, seq):
    record = step_runner.StepRunner._record

    def die(runner, updated, lines):
        if any(step.seq == seq and step.finished_at for step in updated):
            os.kill(os.getpid(), signal.SIGKILL)
        record(runner, updated, lines)

    step_runner.StepRunner._record = die
    dispatch.advance_operation(operation.pk)


def test_a_half_finished_stage_is_a_warning_and_can_be_completed(form, succeed, finish):
    form("enable_tls")
    operation = request("finish_tls")
    failpoints._ARMED[f"{StepKind.UPDATE_PEER_URL}.before_call"] = "raise"
    with pytest.raises(failpoints.InjectedError):
        finish(operation)
    sweep.check_clusters()

    page = queries.cluster_page("a")
    assert [warning.code for warning in page.warnings] == ["tls_change_interrupted"]
    assert get_rejection_codes("undo_tls") == ["wrong_stage"]
    succeed("finish_tls")
    assert_state(INITIAL_TLS)


def test_a_member_that_runs_with_outdated_ca_files_fails_the_stage(
    form, finish, monkeypatch
):
    form(tls=True)
    monkeypatch.setattr("clusters.core.plan.tls._needs_restart", lambda *_: False)

    done = finish(request("rotate_ca"))

    assert (done.state, done.code) == ("failed", "tls_not_applied")
    assert_state(INITIAL_TLS)


def test_the_name_server_gets_the_records_for_https(form, succeed):
    form(bootstrap="dns_srv", discovery=DiscoveryRequest(domain="a.test"))

    for kind, state in (("enable_tls", MIXED), ("finish_tls", INITIAL_TLS)):
        done = succeed(kind)
        assert Cluster.objects.get().to_spec().tls == state
        assert (done.steps[-1].kind, done.steps[-1].state) == ("await_dns", "succeeded")

    assert_state(INITIAL_TLS)


def test_a_rotation_restarts_v2_proxies_too(store, create, finish, succeed, world):
    fields = {"version": "3.5.36", "bootstrap": "discovery_v2", "extra_members": 1}
    assert finish(create(tls=True, **fields)).state == "succeeded"

    succeed("rotate_ca")
    succeed("finish_rotation")

    peer_ca = CertificateAuthority.objects.get().peer_certificate
    assert world.files("a-etcd4")["peer-ca.pem"].decode() == peer_ca


def test_a_stopped_member_must_be_started_first(cluster, succeed):
    succeed("stop", "etcd2")
    assert get_rejection_codes("enable_tls") == ["other_member_down"]
    assert not CertificateAuthority.objects.exists()


def test_a_single_member_changes_once_the_downtime_is_accepted(form, succeed):
    form(size=1)
    assert get_rejection_codes("enable_tls") == ["breaks_quorum"]
    for kind in ("enable_tls", "finish_tls", "rotate_ca", "finish_rotation"):
        succeed(kind, accept=[*ACCEPT, "breaks_quorum"], confirm="a")
    assert_state(ROTATED, size=1)


def test_a_downgrade_between_the_stages_needs_a_release_with_both_schemes(
    form, succeed
):
    form("enable_tls", version="3.5.36")
    assert "tls_needs_newer_etcd" in get_rejection_codes("downgrade", version="3.5.7")


def store_expired_ca():
    now = timezone.now()
    old = create_ca("expired", now - CA_LIFETIME - timedelta(days=1))
    rows = CertificateAuthority.objects.filter(generation=1)
    # The members keep their certificates, whose issuer must stay known to the panel.
    issuer = rows.get().client_certificate
    DroppedAuthority.objects.create(client_certificate=issuer, is_retired=False)
    rows.update(
        client_certificate=old.certificate,
        peer_certificate=old.certificate,
        encrypted_keys=encrypt_fields({"client": old.key, "peer": old.key}),
        expires_at=now - timedelta(days=1),
    )
    sweep.check_clusters()


def expire_ca():
    store_expired_ca()
    assert not queries.cluster_page("a").serving


def test_a_ca_that_expires_while_tls_is_being_enabled_is_replaced(form, succeed):
    form("enable_tls")
    expire_ca()

    succeed("replace_ca", **AT_ONCE)
    succeed("finish_tls")

    assert_state(ROTATED)


def test_an_expired_ca_is_replaced_at_once(form, succeed):
    form(tls=True)
    expire_ca()

    assert get_rejection_codes("rotate_ca") == ["ca_unusable"]
    assert get_rejection_codes("replace_ca") == ["breaks_quorum"]
    succeed("replace_ca", **AT_ONCE)

    assert_state(ROTATED)


@pytest.mark.parametrize("kind", ["finish_rotation", "replace_ca"])
def test_the_new_cas_stay_if_the_old_expire_during_the_second_stage(
    form, succeed, finish, monkeypatch, kind
):
    form("rotate_ca", tls=True)
    operation, record = request("finish_rotation"), step_runner.StepRunner._record
    switched = TlsState(mode=TlsMode.ON, trusted=(1, 2), issuer=2)

    def cancel_once_switched(runner, updated, lines):
        record(runner, updated, lines)
        if Cluster.objects.get().to_spec().tls == switched:
            actions.cancel_operation(ACTOR, operation.pk)

    with monkeypatch.context() as patch:
        patch.setattr(step_runner.StepRunner, "_record", cancel_once_switched)
        assert finish(operation).state == "cancelled"
    assert Cluster.objects.get().to_spec().tls == switched
    store_expired_ca()

    succeed(kind, **AT_ONCE)

    assert_state(ROTATED)


def test_cas_whose_keys_are_lost_are_replaced_at_once(form, succeed):
    form(tls=True)
    for model in (CertificateAuthority, MemberCertificate):
        model.objects.update(encrypted_keys="from another secret key")
    sweep.check_clusters()

    with pytest.raises(ConflictError, match="cannot decrypt"):
        request("rotate_ca")
    succeed("replace_ca", **AT_ONCE)

    assert_state(ROTATED)


def test_a_supplied_ca_is_stored_only_encrypted_and_only_while_in_use(
    form, change, succeed, world
):
    form(tls=True)
    own, other = (create_ca(name, timezone.now()) for name in ("own", "other"))
    given = {"ca_certificate": own.certificate, "ca_key": own.key}
    wrong = given | {"ca_key": other.key}
    assert get_rejection_codes("rotate_ca", **wrong) == ["ca_key_mismatch"]
    world.die_on_start("a-etcd2", ["fatal"])
    assert change("rotate_ca", **given).state == "failed"
    assert_state(INITIAL_TLS)
    with pytest.raises(ConflictError, match="only while members use it"):
        actions.retry_operation(ACTOR, Operation.objects.get(kind="rotate_ca").pk)

    succeed("rotate_ca", **given)
    assert get_rejection_codes("finish_rotation", **given) == ["ca_already_chosen"]
    succeed("finish_rotation")

    assert_state(ROTATED)
    assert CertificateAuthority.objects.get().client_certificate == own.certificate
    stored = json.dumps(list(Operation.objects.values()), default=str)
    assert own.key.splitlines()[1] not in stored


@pytest.mark.guarantee
@pytest.mark.parametrize("dropped_by", ["undo", "delete"])
def test_a_ca_that_is_supplied_again_keeps_its_revocations(
    form, succeed, finish, world, dropped_by
):
    own = create_ca("own", timezone.now())
    given = {"ca_certificate": own.certificate, "ca_key": own.key}
    form()
    succeed("enable_tls", **given)
    serial = issue_certificate(ACTOR, "a", name="app").serial
    revoke_certificate(ACTOR, "a", serial)

    if dropped_by == "undo":
        succeed("undo_tls")
        succeed("enable_tls", **given)
    else:
        finish(actions.delete_cluster(ACTOR, "a", confirm="a"))
        form(tls=True, **given)

    crl = x509.load_der_x509_crl(world.files("a-etcd1")[CRL_FILE])
    assert [entry.serial_number for entry in crl] == [int(serial, 16)]


def test_tls_is_not_undone_if_the_panel_would_lose_access(form, succeed, world):
    form("enable_tls")
    world.set_users("a-etcd1", {"root": "set with etcdctl"})
    sweep.check_clusters()
    assert get_rejection_codes("undo_tls") == ["login_needed"]


def test_an_undo_tests_the_stored_password_first(form, succeed, change, world):
    def store(password):
        login = encrypt_login(EtcdLogin(user="root", password=password))
        Cluster.objects.update(sealed_login=login)

    form("enable_tls")
    world.set_users("a-etcd1", {"root": "current"})
    store("outdated")
    sweep.check_clusters()

    done = change("undo_tls", accept=ACCEPT)
    assert (done.state, done.code) == ("rejected", "login_refused")
    assert not any(step.state == "succeeded" for step in done.steps)
    assert Cluster.objects.get().to_spec().tls == MIXED
    store("current")
    succeed("undo_tls")


def test_a_new_member_needs_names_that_the_supplied_ca_permits(form, succeed):
    constraints = x509.NameConstraints(None, [x509.DNSName("forbidden")])
    form(**intermediate(constraints).fields)
    refused = get_rejection_codes("add", name="forbidden", accept=["size_even"])
    assert refused == ["ca_name_constraints"]
    succeed("add", name="permitted", accept=["size_even"])


@pytest.mark.parametrize(
    ("kind", "verb"),
    [("enable_tls", "tls finish"), ("rotate_ca", "certificate finish-rotation")],
)
def test_commands_name_the_second_stage(form, succeed, capsys, kind, verb):
    form(tls=kind == "rotate_ca")
    ProvisioningCommand().print_success(queries.operation_progress(succeed(kind).id))
    call_command("show_cluster", "a")
    assert capsys.readouterr().out.count(f"etcdpanel {verb} a\n") == 2
