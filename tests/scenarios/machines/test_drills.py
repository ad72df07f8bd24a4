"""A recovery drill whose temporary member runs on another machine."""

from tests.scenarios.backups.test_destinations import copies
from tests.up.panels import until


def test_a_drill_passes_and_leaves_nothing_on_the_machine(site, tmp_path):
    name = site.create_cluster(site.machines[:1])
    site.submit("POST", f"/clusters/{name}/snapshots/", {})
    (nas := tmp_path / "nas").mkdir()
    body = {"name": "offsite", "address": str(nas), "encryption": False}
    assert site.client.ask("POST", "/destinations/", body)[0] == 201
    try:
        until(lambda: copies(site.client))
        site.submit("POST", f"/clusters/{name}/drill/", {})
    finally:
        site.client.ask(
            "DELETE", "/destinations/offsite/?confirm=offsite&accept=only_copies"
        )
    assert site.client.get("/drills/")["results"][0]["compared_with"] == "cluster"
    site.delete_cluster(name)
    site.assert_nothing_left(name)
