"""Machine identities and SAS tokens, in a network namespace without a route."""

from pathlib import Path

import pytest

from tests.cloud.isolation import run_isolated

pytestmark = pytest.mark.real


def test_every_source_of_credentials(tmp_path):
    run_isolated(Path(__file__).with_name("isolated_credentials.py"), tmp_path)
