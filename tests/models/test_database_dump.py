"""A dump shows the database at one moment, and does not block its writers."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from django.contrib.auth.models import User
from django.db import connection

from clusters.models.database_dump import dump_database
from tests import builders


@pytest.mark.django_db(transaction=True)
def test_rows_written_during_a_dump_are_in_none_of_its_tables():
    def write():
        User.objects.create_user("late-user")
        builders.cluster_row("late-cluster")
        connection.close()

    User.objects.create_user("early-user")
    records = dump_database({})
    next(records)

    with ThreadPoolExecutor() as pool:
        pool.submit(write).result()

    dumped = json.dumps(list(records))
    assert "early-user" in dumped
    assert "late-" not in dumped
    assert User.objects.filter(username="late-user").exists()
