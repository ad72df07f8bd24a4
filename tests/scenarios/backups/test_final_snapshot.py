"""A delete with default settings loses no write that real members acknowledged."""

import pytest

from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import KINDS, version
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until

pytestmark = pytest.mark.guarantee


@pytest.mark.parametrize("host", KINDS)
def test_the_final_snapshot_has_every_acknowledged_write(discovery_panel, host, name):
    driven = discovery_panel.driven
    body = discovery_panel.body("static", host, name, version=version("3.6"))
    submit_and_wait(driven, "POST", "/clusters/", body)

    with ContinuousWriter(endpoints(driven, name)).going_on() as writer:
        until(lambda: len(writer.kept) > 10)
        done = submit_and_wait(driven, "DELETE", f"/clusters/{name}/?confirm={name}")

    path = f"/snapshots/{done['final_snapshot']}/"
    assert driven.get(path)["expires_at"]
    submit_and_wait(driven, "POST", f"{path}restore/", {"name": name, "size": 1})
    assert not writer.missing(endpoints(driven, name)[0])
