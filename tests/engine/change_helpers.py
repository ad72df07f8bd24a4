"""Helpers for tests that change a running cluster."""

import pytest

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.models import Member, Operation
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR


def get_rejection_codes(kind, member="", *, accept=(), confirm="", **change_request):
    """Return the error codes of a rejected change, asserting that no rows were
    added.
    """
    rows = Operation.objects.count(), Member.objects.count()
    wanted = ChangeRequest(kind=kind, member=member, **change_request)
    with pytest.raises(SpecError) as error:
        actions.change_members(ACTOR, "a", wanted, accept=accept, confirm=confirm)
    assert (Operation.objects.count(), Member.objects.count()) == rows
    return [problem.code for problem in error.value.problems]


def assert_healthy(size):
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.drift, page.size) == ("healthy", (), size), page
    assert len(page.members) == size
