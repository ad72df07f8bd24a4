"""The step that checks, on all hosts, that a delete can remove everything."""

from collections.abc import Mapping
from dataclasses import replace

from clusters.core.errors import BackendError, Unavailable
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.provisioning import dependents
from clusters.core.provisioning.dependents import (
    CONTAINERS_ATTACHED,
    DATA_USED_ELSEWHERE,
    Dependent,
)
from clusters.core.text import NOTHING, join_sentences, say
from clusters.engine.hosts.dependents import find_dependents, list_removed_volumes
from clusters.engine.job import Job
from clusters.engine.steps import lost_hosts
from clusters.engine.steps.base import StepHandler


class CheckRemoval(StepHandler):
    """Fail if a volume is in use, or containers would be detached without consent."""

    def observe(self, job: Job) -> tuple[Dependent, ...]:
        volumes = {
            host: names
            for host, names in list_removed_volumes(job.spec, job.backends).items()
            if not (_is_optional(job, host) and _is_known_unusable(job, host))
        }
        found, errors = find_dependents(job.spec, job.backends, volumes)
        if not any(one.blocks_removal for one in found):  # waiting would not help
            _require_answers(job, errors)
        return found

    def evaluate(self, job: Job, observed: tuple[Dependent, ...]) -> Outcome | None:
        name = job.spec.name
        if any(one.blocks_removal for one in observed):
            why, advice = dependents.explain_volumes_in_use(name, observed)
            is_export = dependents.may_run_from_export(observed)
            remedy = dependents.DISCONNECT if is_export else ""
            code = dependents.VOLUME_IN_USE
            return Failed(code=code, why=why, advice=advice, remedy=remedy)
        attached = dependents.find_attached(observed)
        if refusal := find_missing_consent(job, attached):
            return refusal
        note = dependents.describe_attached(name, attached) if attached else NOTHING
        usage = say("Nothing else uses its data.")
        if any(one.volume for one in observed):
            usage = dependents.describe_data_in_use(observed)
            if DATA_USED_ELSEWHERE not in job.accepted:
                advice = say(
                    "Stop what uses it. To erase it anyway, request the delete again "
                    "and accept this (etcdpanel cluster delete {name} --accept "
                    "data_used_elsewhere).",
                    name=name,
                )
                return Failed(code=DATA_USED_ELSEWHERE, why=usage, advice=advice)
        return Done(message=join_sentences(usage, note))


def find_missing_consent(job: Job, attached: list[Dependent]) -> Failed | None:
    """Return the failure for running containers that the request may not detach."""
    if CONTAINERS_ATTACHED in job.accepted or not any(c.is_running for c in attached):
        return None
    return Failed(
        code=CONTAINERS_ATTACHED,
        why=dependents.describe_attached(job.spec.name, attached),
        advice=say(
            "To detach them, request the delete again and accept this (etcdpanel "
            "cluster delete {name} --accept containers_attached). They are neither "
            "stopped nor removed.",
            name=job.spec.name,
        ),
    )


def _require_answers(job: Job, errors: Mapping[str, BackendError]) -> None:
    for host, error in sorted(errors.items()):
        is_lost = isinstance(error, Unavailable) or (
            job.skips_unreachable and lost_hosts.keeps_failing(_on_host(job, host))
        )
        if not (is_lost and _is_optional(job, host)):
            text = say("{host}: {why}", host=host, why=error.text)
            kind = Unavailable if isinstance(error, Unavailable) else BackendError
            raise kind(text, code=error.code, advice=error.advice)


def _is_optional(job: Job, host: str) -> bool:
    """Return whether the delete goes on if the host is unreachable."""
    return job.skips_unreachable or not job.spec.on(host)


def _is_known_unusable(job: Job, host: str) -> bool:
    return lost_hosts.is_known_unusable(_on_host(job, host))


def _on_host(job: Job, host: str) -> Job:
    return replace(job, step=replace(job.step, host=host))
