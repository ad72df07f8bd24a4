"""Three systemd machines with etcd, and an operator who repairs them."""

import pytest

from tests.clients.installed_etcd import InstalledEtcd
from tests.engine.repair.repair_runs import Operator
from tests.machines.private import start_machines


@pytest.fixture
def operator(installer, line, tmp_path):
    with start_machines("systemd", 3) as machines:
        etcd = InstalledEtcd(machines, installer, line, tmp_path)
        if installer == "autobase":
            etcd.enable_auth()
        yield Operator(etcd, machines, tmp_path)
