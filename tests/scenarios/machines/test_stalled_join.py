"""A learner on another machine is restarted when its join stalls."""

import pytest

from tests.scenarios.members.test_joins import (
    MAX_JOINS_UNTIL_STALL,
    read_restart,
    restore_in_place,
)
from tests.scenarios.panels import is_healthy


def test_restarted_learner_becomes_a_voter_without_drift(site):
    name = site.create_cluster()
    restore_in_place(site.client, name)
    path, body = (
        f"/clusters/{name}/members/etcd2/replace/",
        {"accept": ["member_not_lost"]},
    )
    with site.writing(name):
        for _ in range(MAX_JOINS_UNTIL_STALL):
            site.client.await_check(name, is_healthy)
            if read_restart(site.submit("POST", path, body)).startswith("restarted"):
                break
        else:
            pytest.fail("no join stalled")
    assert site.client.await_check(name, is_healthy)["drift"] == []
