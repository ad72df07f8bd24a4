"""An operation that an earlier release began ends with the same result today."""

from functools import cache

import pytest

from tests.promises.journals.stored import load, outcome
from tests.promises.stored import read_recording, recordings

journals = cache(read_recording)

CASES = [(file, case) for file in recordings("journals") for case in journals(file)]


@pytest.mark.extended(unless={"moment": "halfway"})
@pytest.mark.usefixtures("world")
@pytest.mark.parametrize("moment", ["planned", "halfway"])
@pytest.mark.parametrize(("file", "case"), CASES)
def test_recorded_operation_is_resumed_and_succeeds(
    file, case, moment, server, finish, tmp_path
):
    recorded = journals(file)[case]
    operation = load(recorded[moment], server, tmp_path)
    assert operation.state == "running"

    progress = finish(operation)

    assert progress.state == "succeeded", (progress.code, progress.explanation)
    assert outcome() == recorded["outcome"]
