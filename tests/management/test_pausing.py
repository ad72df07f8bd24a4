"""`pause_operation`, `resume_operation` and `take_member_back`."""

from clusters.models import Operation

OLD, NEW = "3.5.36", "3.6.17"


def test_failing_upgrade_is_paused_rolled_back_resumed_and_cancelled(
    manage, create, worker, world
):
    for release in (OLD, NEW):
        world.offer_image(f"quay.io/coreos/etcd:v{release}")
    assert create("--version", OLD, "--wait").code == 0
    world.die_on_start("a-etcd1", ["it died"])
    world.die_on_start("a-etcd2", ["it died"])
    world.die_on_start("a-etcd3", ["it died"])
    held = manage("upgrade_cluster", "a", NEW, "--pause-on-failure", "--wait")
    assert held.code == 4
    assert "upgrade of a: paused." in held.err
    assert "Members on the new version: 0 of 3." in held.err
    assert "resume_operation a" in held.err
    back = manage("take_member_back", "a", "--wait")
    assert (back.code, back.err) == (0, "")
    assert "was rolled back to its previous state." in back.out
    assert "paused" in manage("list_operations").out
    again = manage("resume_operation", "a", "--wait", "--json")
    assert again.code == 4
    assert again.json()["paused_by"] == "etcdpanel"
    assert manage("cancel_operation", "a", "--wait").code == 1  # it had already failed
    assert Operation.objects.first().code == "member_exited"


def test_queued_operation_can_be_paused_and_resumed(manage, create, host):
    create()
    Operation.objects.update(kind="restart")
    done = manage("pause_operation", "a")
    assert done.out.startswith("Pausing: restart members of a.")
    assert manage("resume_operation", "a", "--json").json()["kind"] == "restart"
    assert not Operation.objects.get().pause_actor


def test_non_rolling_operation_cannot_be_paused(manage, create, host):
    create()
    done = manage("pause_operation", "a")
    assert done.code == 3
    assert "Only rolling operations" in done.err
