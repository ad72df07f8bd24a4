"""After each change on the pages, the keys are those that the user chose."""

import os
import random

import pytest

from tests.engine.keyspace import key_restore
from tests.engine.keyspace.machine.steps import Machine

pytestmark = pytest.mark.real

broker, etcd = key_restore.broker, key_restore.etcd
connect, keys = key_restore.connect, key_restore.keys

SEED = os.environ.get("ETCDPANEL_SEED", "1")


@pytest.mark.parametrize("steps", [60, 600], ids=["short", "long"])
def test_the_pages_change_exactly_the_keys_that_the_user_chose(
    keys, client, ann, steps
):
    client.force_login(ann)
    Machine(keys, client, random.Random(f"{SEED} {steps}")).run(steps)
