"""Fixed sequences and seeds keep the guarantees. `make soak` runs long ones."""

import pytest

from tests.sequences.runner import Run, execute

pytestmark = [pytest.mark.guarantee, pytest.mark.real]

RUNS = {
    "undo after resize and upgrade": Run(
        host="processes",
        sequence="snapshot replace:2 restore:1 restore:1+reboot@70 resize:1 upgrade "
        "undo upload:7 restore:3 age:144 auth:on failing-snapshot:delete delete",
    ),
    "TLS and authentication": Run(
        host="processes",
        tls=True,
        sequence="snapshot revoke replace:2 rollout resize:5 prove:1 restore:1 "
        "restore-keys rewind+kill-worker@0 recover:running roll-forward connect "
        "rename-keys import-keys freeze:1",
    ),
    "recovery and a full quota": Run(
        host="processes",
        sequence="recover-lagging fill analyze connect clear-alarms recover:killed "
        "quota:raise lose:3",
    ),
    "continuous backup": Run(
        host="processes",
        tls=True,
        sequence="record step-clock:-300 restore-revision recover-stale+kill-worker@50",
    ),
    "docker": Run(
        host="docker",
        sequence="snapshot lose:2 restore:1 undo recover:killed",
        steps=4,
        seed=3,
    ),
    "packaged etcd alone": Run(
        host="packaged",
        sequence="snapshot delete-keys snapshot restore:1 undo recover:running "
        "edit-key delete-prefix restore-keys+kill-worker@0 "
        "rename-keys+kill-worker@0 apply delete",
    ),
    "seed 7": Run(host="processes", steps=8, seed=7),
    "seed 2": Run(host="processes", steps=8, seed=2),
}


@pytest.mark.parametrize("name", RUNS)
def test_a_sequence_keeps_the_guarantees(name, tmp_path):
    acknowledged = execute(RUNS[name], tmp_path, print)
    assert acknowledged > 0


@pytest.mark.parametrize("tls", [False, True])
def test_a_cluster_with_a_history_is_migrated(tls, tmp_path):
    sequence = "snapshot replace:2 restore:1 migrate+kill-worker@50"
    assert execute(Run(host="processes", tls=tls, sequence=sequence), tmp_path, print)


@pytest.mark.parametrize(
    "run",
    [
        Run(
            host="machines",
            sequence="power-off:1 snapshot reconnect drain:1 partition:2 reconnect",
        ),
        Run(
            host="engines",
            tls=True,
            sequence="reboot-machine:1 disconnect:2 reconnect move:3 freeze:1",
        ),
    ],
    ids=lambda run: run.host,
)
def test_a_sequence_on_several_machines_keeps_the_guarantees(run, tmp_path):
    acknowledged = execute(run, tmp_path, print)
    assert acknowledged > 0
