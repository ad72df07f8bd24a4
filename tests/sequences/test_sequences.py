"""Fixed sequences and seeds keep the guarantees. `make soak` runs long ones."""

import pytest

from tests.sequences.runner import Run, execute

pytestmark = [pytest.mark.guarantee, pytest.mark.real]

# The runs of CI leave the checks of `latest` and of the name to the others.
RUNS = {
    "undo after resize and upgrade": Run(
        host="processes",
        checks_choices=False,
        sequence="snapshot replace:2 restore:1 restore:1+reboot@70 resize:1 upgrade "
        "undo upload:7 restore:3 age:144 auth:on failing-snapshot:delete delete",
    ),
    "TLS and authentication": Run(
        host="processes",
        tls=True,
        sequence="snapshot revoke replace:2 rollout resize:5 prove:1 restore:1 "
        "restore-keys rewind+kill-worker@0 recover:running roll-forward connect "
        "rename-keys import-keys undo-delete compare:1 freeze:1",
    ),
    "recovery and a full quota": Run(
        host="processes",
        checks_choices=False,
        sequence="recover-lagging fill analyze connect clear-alarms recover:killed "
        "quota:raise lose:3",
    ),
    "continuous backup": Run(
        host="processes",
        tls=True,
        checks_choices=False,
        sequence="record step-clock:-300 restore-revision recover-stale+kill-worker@50",
    ),
    "docker": Run(
        host="docker",
        checks_choices=False,
        sequence="snapshot lose:2 restore:1 undo recover:killed freeze:3 heal prove:1 "
        "snapshot",
    ),
    "packaged etcd alone": Run(
        host="packaged",
        sequence="snapshot delete-keys snapshot restore:1 undo recover:running "
        "edit-key delete-prefix restore-keys+kill-worker@0 "
        "undo-delete+kill-worker@0 rename-keys+kill-worker@0 apply delete",
    ),
    "migration and recoveries": Run(
        host="processes",
        sequence="snapshot replace:2 restore:1 connect-source:auth cut-over:busy "
        "cut-over+kill-worker@50 recover-from-origin write-source "
        "write-source:conflict copy-late-writes recover-from-snapshot copy-late-writes "
        "disconnect-source connect-source:again write-source copy-late-writes "
        "reset-source accept-reset copy-late-writes end-migration reset-source "
        "delete-and-restore-by-name",
    ),
    "migration and restores": Run(
        host="processes",
        sequence="connect-source:plain reset-source rehearse accept-reset cut-over "
        "write-source copy-late-writes undo snapshot write-source undo "
        "copy-late-writes restore:9 restore-by-name end-migration cut-over "
        "restore-by-name delete-and-restore-by-name:unsaved cut-over "
        "delete-and-restore-by-name:unsaved disconnect-source delete",
    ),
    "late writes in older snapshots": Run(
        host="processes",
        sequence="connect-source:plain cut-over snapshot write-source copy-late-writes "
        "snapshot write-source copy-late-writes recover-from-snapshot copy-late-writes "
        "end-migration cut-over snapshot write-source copy-late-writes undo restore:13",
    ),
    "migration with continuous backup": Run(
        host="processes",
        tls=True,
        sequence="record connect-source:auth cut-over+reboot@70 write-source "
        "copy-late-writes recover-from-snapshot write-source copy-late-writes",
    ),
    "analyses": Run(
        host="processes",
        sequence="recover-outdated:analysis analyze age:144 analyze restore-latest "
        "analyze recover-from-snapshot restore-by-name roll-forward restore-latest",
    ),
    "drills": Run(
        host="processes",
        tls=True,
        sequence="add-destination snapshot drill record drill+kill-worker@50 "
        "restore:2 drill+cancel@30 drill recover:killed drill",
    ),
    "space fixes": Run(
        host="processes",
        sequence="fill fix-space:raise+cancel@50 fix-space:keep fill "
        "fix-space:raise+kill-worker@50 fix-space:keep+pause@50",
    ),
    "bind addresses": Run(
        host="processes",
        tls=True,
        checks_choices=False,
        sequence="snapshot record bind:one+kill-worker@40 restore-revision "
        "bind:one+cancel@60 restore:1 bind:one+pause@40 undo resize:1 bind:one "
        "resize:3",
    ),
    "bind addresses on Docker": Run(
        host="docker",
        checks_choices=False,
        sequence="snapshot bind:one+kill-worker@50 restore:1 bind:one+cancel@50",
    ),
    "clones": Run(
        host="processes",
        tls=True,
        checks_choices=False,
        sequence="clone-current fill clone-current fix-space:raise stop:2 "
        "clone-current+kill-worker@10 heal clone-current+cancel@30 stop-cluster "
        "clone-current start-cluster clone:1",
    ),
    "stop and start": Run(
        host="processes",
        tls=True,
        sequence="password record stop:2 stop-cluster+kill-worker@70 stay-stopped:24 "
        "reboot kill-worker snapshot start-cluster+kill-worker@50 stop-cluster "
        "restore:8 stop-cluster start-cluster+reboot@30 stop-cluster delete "
        "stop-cluster",
    ),
    "stop and start on Docker": Run(
        host="docker",
        tls=True,
        checks_choices=False,
        sequence="password stop-cluster reboot start-cluster stop-cluster restore:2",
    ),
    "power loss": Run(
        host="processes", tls=True, checks_choices=False, sequence="power-loss"
    ),
    "power losses and backups": Run(
        host="processes",
        tls=True,
        sequence="replace-ca power-loss snapshot restore:3+power-loss@60 "
        "record restore-keys power-loss restore-revision",
    ),
    "damaged files": Run(
        host="processes",
        tls=True,
        sequence="damage:local.snapshot.change add-destination "
        "damage:local.snapshot.truncate damage:copy.snapshot.delete "
        "damage:local.manifest.change record damage:local.segment.change "
        "damage:both.segment.truncate drill",
    ),
    "PostgreSQL": Run(
        host="processes",
        database="postgres",
        tls=True,
        sequence="snapshot age:2 renew record roll-forward restore:1+reboot@70 "
        "stop-recording import-keys",
    ),
    "seed 7": Run(host="processes", steps=8, seed=7),
    "seed 2": Run(host="processes", steps=8, seed=2),
}


@pytest.mark.parametrize("name", RUNS)
def test_a_sequence_keeps_the_guarantees(name, tmp_path):
    acknowledged = execute(RUNS[name], tmp_path, print)
    assert acknowledged > 0


ON_MACHINES = {
    "machines": Run(
        host="machines",
        sequence="power-off:1 snapshot reconnect bind:all drain:1 bind:one partition:2 "
        "reconnect",
    ),
    "engines": Run(
        host="engines",
        tls=True,
        sequence="reboot-machine:1 disconnect:2 reconnect move:3 freeze:1",
    ),
    **{
        f"stop and start on {host}": Run(
            host=host,
            tls=True,
            checks_choices=False,
            sequence="password stop-cluster reboot-machine:1 stay-stopped:24 reboot "
            "start-cluster",
        )
        for host in ("machines", "engines")
    },
    "migration with TLS and authentication": Run(
        host="machines",
        tls=True,
        sequence="snapshot connect-source:auth reset-source accept-reset cut-over "
        "recover-from-origin write-source write-source:conflict copy-late-writes "
        "recover-from-snapshot copy-late-writes recover-outdated:analysis "
        "end-migration cut-over write-source undo undo restore-by-name reset-source "
        "disconnect-source delete-and-restore-by-name",
    ),
}


@pytest.mark.parametrize("name", ON_MACHINES)
def test_a_sequence_on_several_machines_keeps_the_guarantees(name, tmp_path):
    acknowledged = execute(ON_MACHINES[name], tmp_path, print)
    assert acknowledged > 0
