"""Adoption of members with TLS by a panel that was restored from a backup."""

import pytest

from clusters import actions
from clusters.core.errors import ConflictError
from clusters.core.tls_state import INITIAL_TLS, TlsMode, TlsState
from clusters.models import Cluster
from clusters.models.authorities import create_authority
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import back_up, observe_page


@pytest.fixture
def cluster(form, change):
    """A TLS cluster whose members were recreated after the database's backup."""
    form(tls=True)
    backup = back_up()
    assert change("configure", options={"snapshot_count": 5000}).state == "succeeded"
    backup.put_back()
    return Cluster.objects.get()


@pytest.mark.parametrize("mode", [TlsMode.ON, TlsMode.MIXED])
def test_the_members_tls_mode_is_adopted(cluster, mode):
    Cluster.objects.update(tls=TlsState(mode=mode, trusted=(1,), issuer=1).as_json())
    differences = " ".join(observe_page().outdated.differences)
    assert ("tls is on (in the configuration: mixed)" in differences) == (mode != "on")
    spec = actions.adopt_members(ACTOR, "a").to_spec()
    assert {spec.tls, *map(spec.tls_of, spec.members)} == {INITIAL_TLS}
    page = observe_page()
    assert (page.verdict.state, page.drift) == ("healthy", ())


@pytest.mark.parametrize("since_backup", ["enabled", "rotated"])
def test_members_with_unknown_cas_are_not_adopted(cluster, since_backup):
    cluster.authorities.all().delete()
    if since_backup == "enabled":
        Cluster.objects.update(tls={})
    else:
        create_authority(cluster, 1)
    assert "no record of" in " ".join(observe_page().outdated.differences)
    with pytest.raises(ConflictError) as refused:
        actions.adopt_members(ACTOR, "a")
    assert refused.value.code == "ca_unknown"
