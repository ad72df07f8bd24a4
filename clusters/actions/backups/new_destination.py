"""Add a destination only after a worker has tested it.

The test is a live read, so nothing is stored while it runs.
"""

from contextlib import closing
from dataclasses import asdict

from django.utils import timezone
from django.views.decorators.debug import sensitive_variables

from clusters.actions.audit import subjects
from clusters.actions.backups.destinations import add_destination
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.actions.waiting import count_waiting_read
from clusters.core.backups.bucket_addresses import parse_request
from clusters.core.backups.destinations import DestinationRequest, destination_problems
from clusters.core.backups.new_destination import TEST_DESTINATION
from clusters.core.backups.sas_tokens import sas_problems
from clusters.core.errors import SpecError
from clusters.live_reads.errors import no_worker_error
from clusters.live_reads.reader import FIND_SECONDS, RESULT_SECONDS, LiveReader
from clusters.models import Installation, Place
from clusters.models.encryption import encrypt_fields
from clusters.queries.backups.destinations import destination_name_problems

# No host has this name. Each test is a process, so they share one host's limit.
_HOST = "(destinations)"


@sensitive_variables()
@action("destination.add", Policy.CHANGE_PANEL, subjects.destination)
def add_tested_destination(
    actor: Actor, request: DestinationRequest, *, weekly_drill: bool = False
) -> Place:
    """Save a destination, or raise the BackendError of its test."""
    _test_by_worker(_validate(actor, request))
    return add_destination(actor, request, weekly_drill=weekly_drill)


def _validate(actor: Actor, request: DestinationRequest) -> DestinationRequest:
    if request.where.machine_identity:
        authorize(actor, AccessLevel.USE_MACHINE_IDENTITY)
    request = parse_request(request)
    if errors := (
        *destination_problems(request),
        *sas_problems(request.secrets, timezone.now().timestamp()),
        *destination_name_problems(request.name),
    ):
        raise SpecError(errors)
    return request


def _test_by_worker(request: DestinationRequest) -> None:
    # With the address, so that access to the broker cannot send the keys elsewhere.
    params = {"encrypted": encrypt_fields(asdict(request))}
    with count_waiting_read(), closing(LiveReader(Installation.mark())) as reader:
        read = reader.start(TEST_DESTINATION, _HOST, params)
        reader.wait(FIND_SECONDS + RESULT_SECONDS)
    if error := read.error if read.is_done else no_worker_error():
        raise error
