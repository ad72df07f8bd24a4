"""Following only `next_act`, or only the banner, cures a hot key on real etcd."""

import time

import pytest

from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_end_to_end import PanelAddress, log_in
from tests.scenarios.alerts.clusters import MIB, create
from tests.scenarios.analyses import HotKey
from tests.scenarios.panels import PanelClient, unique
from tests.up.panels import until

SPACE_RULES = {"quota_nearly_full", "quota_filling_fast", "writes_refused"}


def send_next_act(client, name, _chromium):
    request = client.get(f"/clusters/{name}/")["next_act"]["request"]
    status, answer = client.ask(request["method"], request["path"], request["body"])
    assert status == 202, answer
    return answer["operation"]


def press_the_banner(client, name, chromium):
    tab = Tab(chromium, PanelAddress(client.panel), None)
    try:
        log_in(tab)
        page = tab.open(f"/clusters/{name}/")
        page.locator("#banner a.button").click()
        page.locator("#run-change").click()
        page.wait_for_url("**/operations/**")
        return page.url.split("/")[-2]
    finally:
        tab.close()


@pytest.mark.parametrize(
    ("follow", "size"), [(send_next_act, 1), (press_the_banner, 3)]
)
def test_one_cure_lasts_ten_times_as_long_as_the_fill(panel, chromium, follow, size):
    client, name = PanelClient(panel), unique("hot")
    options = {"quota_backend_bytes": 16 * MIB}
    first, *_ = create(client, name, size, ETCD_MINOR_VERSION, options=options)

    def alerts():
        rows = client.get(f"/alerts/?cluster={name}")["results"]
        return SPACE_RULES & {one["rule"] for one in rows if one["state"] == "firing"}

    began = time.monotonic()
    with HotKey(first["endpoint"]).writing() as writer:
        seconds = until(lambda: writer.first_refused_at) - began
        writes_to_fill = writer.accepted
        until(lambda: "writes_refused" in alerts())

        client.succeeded(follow(client, name, chromium))

        refused, end = writer.refused, time.monotonic() + 10 * seconds
        wanted = writer.accepted + 10 * writes_to_fill

        def has_lasted():
            assert writer.refused == refused
            return writer.accepted >= wanted and time.monotonic() >= end

        until(has_lasted, 40 * seconds)
        cluster = client.get(f"/clusters/{name}/")
        assert (cluster["findings"], cluster["next_act"]) == ([], None)
        assert not alerts()
    client.succeeded(client.delete(name))
