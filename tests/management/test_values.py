"""Forms, REST and the command line read the same values in the same way."""

import pytest
from django.core.management import CommandError, load_command_class

from clusters import actions, queries
from clusters.management.arguments import rewrite_etcd_flags
from clusters.models import Cluster, Observation, Operation
from tests.api.conftest import ApiClient
from tests.support import builders
from tests.web.conftest import visitor

__all__ = ["visitor"]

TYPED = {
    "ETCD_QUOTA_BACKEND_BYTES": "8GB",
    "election-timeout": "5s",
    "auto-compaction-retention": "1d",
    "log-level": "WARN",
}
PAIRS = [f"{name}={value}" for name, value in TYPED.items()]
STORED = {
    "quota_backend_bytes": 8 * 1024**3,
    "election_timeout": 5000,
    "auto_compaction_retention": "24h",
    "log_level": "warn",
}
FIELDS = {
    f"options.{name}": value.lower()
    for name, value in zip(STORED, TYPED.values(), strict=True)
}


@pytest.fixture
def api(ann):
    return ApiClient(actions.create_token(ann.username, "test"))


@pytest.fixture
def shop(docker):
    return builders.record_observations(builders.cluster_row("shop", version="3.5.36"))


def test_each_interface_creates_the_same_cluster(visitor, api, manage, docker):
    body = {"version": "3.6", "cpus": "500m", "size": 1}
    visitor.post("/clusters/new/", body | FIELDS, name="form", tls="on")
    api.post("/clusters/", body | {"name": "rest", "options": TYPED})
    options = (f"--option={pair}" for pair in PAIRS)
    manage("create_cluster", "shell", "--version=3.6", "--cpus=500m", *options)
    created = Cluster.objects.values_list("version", "cpus", "options")
    assert list(created) == [("3.6.17", "0.5", STORED)] * 3


def test_each_interface_sets_the_same_options(visitor, api, manage, shop):
    for change in (
        lambda: visitor.post("/clusters/shop/options/", FIELDS),
        lambda: api.post("/clusters/shop/options/", {"options": TYPED}),
        lambda: api.send("PATCH", "/clusters/shop/", {"options": TYPED}),
        lambda: manage("set_options", "shop", *PAIRS),
    ):
        change()
        assert Operation.objects.get().request["options_then"] == STORED
        Operation.objects.all().delete()


def test_etcd_flags_can_be_pasted(manage, shop):
    line = "shop --max-wals 3 --pre-vote --log-level=warn --option --metrics=basic"
    manage("set_options", *rewrite_etcd_flags(line.split()))
    assert Operation.objects.get().request["options"] == {
        "max_wals": 3,
        "pre_vote": True,
        "log_level": "warn",
        "metrics": "basic",
    }


def test_rest_refuses_two_values_of_one_option(api, shop):
    answer = api.post(
        "/clusters/shop/options/", {"options": {"max_wals": 1, "max-wals": 2}}
    )
    assert "max_wals is given twice" in answer.content.decode()
    assert not Operation.objects.exists()


def test_intervals_take_units(api, manage, shop):
    stored = Cluster.objects.values_list("replace_after", "free_space_days")
    manage("change_cluster", "shop", "--replace-after=2h", "--free-space=7d")
    assert stored.get() == (120, 7)
    api.send(
        "PATCH", "/clusters/shop/", {"replace_after": "15m", "free_space_days": "2w"}
    )
    assert stored.get() == (15, 14)
    manage("schedule_snapshots", "shop", "--every=2d")
    with pytest.raises(CommandError, match="whole number of hours"):
        manage("schedule_snapshots", "shop", "--every=90m")
    assert queries.snapshot_schedule("shop").hours == 48


@pytest.mark.parametrize(
    ("line", "name", "value"),
    [
        ("restart_cluster a --timeout 5m", "timeout", 300),
        ("restart_cluster a --timeout 0.5", "timeout", 0.5),
        ("create_token --user a --name b --days 2w", "days", 14),
        ("create_token --user a --name b --days 30", "days", 30),
    ],
)
def test_time_limits_take_units_and_bare_numbers(line, name, value):
    command, *arguments = line.split()
    parser = load_command_class("clusters", command).create_parser("", command)
    assert getattr(parser.parse_args(arguments), name) == value


def test_a_member_can_be_given_by_its_id(api, manage, shop):
    member_id = queries.cluster_page("shop").members[1].id
    accept = "--accept=size_even", "--accept=member_not_lost"
    for change in (
        lambda: manage("restart_member", "shop", member_id.upper()),
        lambda: manage("replace_member", "shop", str(int(member_id, 16)), *accept),
        lambda: manage(
            "remove_member", "shop", member_id, f"--confirm={member_id}", *accept
        ),
        lambda: api.post(f"/clusters/shop/members/{member_id}/stop/", {}),
    ):
        change()
        assert Operation.objects.get().request["member"] == "etcd2"
        Operation.objects.all().delete()
    assert manage("restart_member", "shop", member_id[:-1]).code == 2


@pytest.mark.parametrize(
    ("line", "code", "printed"),
    [
        ("set_options shop max_wals=many", 2, "option_invalid"),
        ("upgrade_cluster shop 3.x", 2, "version_unknown"),
        ("resize_cluster shop 9 --json", 2, "problems"),
        ("downgrade_cluster shop 3.4", 2, "The panel cannot downgrade to 3.4"),
        ("upgrade_cluster shop 3.6", 0, "3.5.36 -> 3.6.17"),
        ("add_member shop", 0, "size_even"),
    ],
)
def test_a_dry_run_of_a_refused_change_exits_with_2(manage, shop, line, code, printed):
    result = manage(*line.split(), "--dry-run")
    assert result.code == code
    assert printed in result.out
    assert not Operation.objects.exists()


@pytest.mark.parametrize("note", ["auth_on", "logged_in"])
def test_an_upgrade_from_3_4_with_authentication_needs_consent(manage, docker, note):
    old = builders.record_observations(builders.cluster_row("old", version="3.4.45"))
    upgrade = "upgrade_cluster", "old", "3.5"
    assert "upgrade_with_auth" not in manage(*upgrade, "--dry-run").out
    notes = [{"code": note, "what": None, "do": None, "commands": []}]
    Observation.keep("healthy", {"notes": notes}, cluster=old)
    assert "upgrade_with_auth" in manage(*upgrade).err
    assert not Operation.objects.exists()
    assert manage(*upgrade, "--accept=upgrade_with_auth").code == 0


def test_accepting_a_warning_does_not_skip_the_version_checks(manage, docker):
    builders.record_observations(builders.cluster_row("new", version="3.7.4"))
    result = manage("upgrade_cluster", "new", "3.5.1", "--accept=release_corrupting")
    assert "Request a downgrade" in result.err


def test_a_cluster_that_declines_auto_compaction_says_so(visitor, api, docker):
    retention = "options.auto_compaction_retention"
    visitor.create(name="form")
    api.post(
        "/clusters/", {"name": "rest", "options": {"auto_compaction_retention": 0}}
    )
    assert "Auto-compaction is off" in visitor.get("/clusters/rest/").text
    assert "Auto-compaction is off" not in visitor.get("/clusters/form/").text
    assert api.found("/clusters/rest/space/")["compaction_note"]
    earlier = Operation.objects.get(cluster_name="rest").pk
    for page in (
        visitor.create(name="Bad Name", **{retention: "0"}),
        visitor.get("/clusters/new/", **{"from": earlier}),
    ):
        assert page.answers[retention] == ["0"]
        assert "no auto-compaction" in page.text
