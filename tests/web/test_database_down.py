"""Pages say so when the database fails, and do not call it a bug."""

import pytest
from django.db import OperationalError, connection


@pytest.mark.parametrize(
    ("error", "status", "text"),
    [
        (OperationalError("host db7 refused"), 503, "database does not respond"),
        (OperationalError("db7: disk is full"), 503, "Free some disk space"),
        (RuntimeError("db7"), 500, "This is a bug"),
    ],
)
def test_a_failed_query_gets_a_truthful_page(admin_client, error, status, text):
    def fail(*_):
        raise error

    admin_client.raise_request_exception = False
    with connection.execute_wrapper(fail):
        response = admin_client.get("/")

    assert response.status_code == status
    assert text in response.text
    assert "db7" not in response.text
