"""Every kind of host keeps the record of an epoch, and lists it with the volumes."""

import uuid

from clusters.core.epochs import PanelState, epoch_in, record_name
from clusters.engine.epochs import record_on_host
from clusters.engine.hosts.listings import list_host


def test_a_recorded_epoch_only_rises(host_setup):
    driver, installation = host_setup.open(), str(uuid.uuid4())

    def record(epoch):
        state = PanelState(installation=installation, epoch=epoch)
        return record_on_host("host", driver, state)

    try:
        assert [record(epoch) for epoch in (0, 5, 7, 6, 0)] == [0, 5, 7, 7, 7]
        (volume,) = list_host(driver, installation).volumes.values()
        assert (volume.name, epoch_in(volume.labels)) == (record_name(installation), 7)
    finally:
        driver.remove_volume(record_name(installation))
