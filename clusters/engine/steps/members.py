"""Steps for the containers and processes of members."""

from contextlib import suppress
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.health import lost_data
from clusters.core.health.diagnosis import LINES_TO_READ, explain_log, select_evidence
from clusters.core.health.diagnosis.exits import describe_exit
from clusters.core.health.diagnosis.log_lines import read_line
from clusters.core.health.drift import RESTART_POLICY
from clusters.core.hosts.container import network_aliases
from clusters.core.hosts.flags import member_flags, relocate_flag_paths, start_flags
from clusters.core.hosts.secret_flags import secret_files
from clusters.core.labels import spec_hash
from clusters.core.names import LABEL
from clusters.core.observed import ObservedInstance, ObservedObject, RunState
from clusters.core.operations.advice import TRY_AGAIN, UNKNOWN_EXIT
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.spec import BY_REGISTRY, Role
from clusters.core.text import NOTHING, Text, quote, say
from clusters.drivers.base import LaunchSpec, restarts_of
from clusters.engine.job import Job
from clusters.engine.logs.keeping import begin_log, keep_log
from clusters.engine.steps.base import (
    StepHandler,
    evaluate_removal,
    name_conflict_failure,
)
from clusters.engine.steps.lost_hosts import is_known_unusable, member_has_left
from clusters.engine.tls.files import write_member_files
from clusters.engine.tls.revocation_lists import merge_before_removal

# After this time the other members start, even if the first one does not answer yet.
HEAD_START_SECONDS = 1.5
_ETCD_EXIT_CODES = range(126)


class MemberHandler(StepHandler):
    """Base class of steps on the instance of one member."""

    def observe(self, job: Job) -> ObservedInstance | None:
        return job.driver.find_instance(job.instance)


class CreateMember(MemberHandler):
    """Create the instance without starting it: members start together."""

    def evaluate(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        if observed is None:
            return None
        if not job.owns(observed):
            return name_conflict_failure(job.spec.instance_noun, observed)
        if (
            observed.spec_hash
            == build_launch(job, observed.moved).labels[f"{LABEL}.spec"]
        ):
            return Done(message=say("{name} is created", name=observed.name))
        if observed.state == RunState.CREATED:
            return None  # from an attempt with other settings: recreate
        return Failed(
            code="spec_differs",
            why=say(
                "{name} is running with different settings than planned.",
                name=observed.name,
            ),
            advice=TRY_AGAIN
            if job.formed
            else say("Delete the cluster and create it again."),
        )

    def apply(self, job: Job, observed: ObservedInstance | None) -> None:
        if observed is None:
            begin_log(job)
            job.driver.create_instance(build_launch(job))
        elif job.owns(observed):
            job.driver.remove_instance(observed.id)


class StartMember(MemberHandler):
    """Start the instance; an immediate exit is explained by its last log lines."""

    def evaluate(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        return (
            missing_instance_failure(job, observed)
            or _done_if_running(observed)
            or _empty_volume_failure(job, observed)
        )

    def apply(self, job: Job, observed: ObservedInstance | None) -> None:
        if observed is not None and job.owns(observed):
            access = job.backends.discovery_context.access
            config = secret_files(build_launch(job).flags) if access.user else {}
            if store_files := access.files | config:
                job.driver.put_files(observed.id, store_files)
            write_member_files(
                job.spec,
                job.member,
                job.driver,
                observed.id,
                is_new_cluster=job.is_creating_cluster,
            )
            job.driver.start_instance(observed.id)
            _await_first_member(job)

    def verify(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        if observed is not None and observed.state == RunState.EXITED:
            return exit_failure(job, job.instance, observed)
        return self.evaluate(job, observed)


class SetRestartPolicy(MemberHandler):
    """Let the host restart the member automatically."""

    def evaluate(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        if (failure := missing_instance_failure(job, observed)) is not None:
            return failure
        if observed is not None and observed.restart_policy == RESTART_POLICY:
            return Done(message=say("restarts automatically"))
        return None

    def apply(self, job: Job, observed: ObservedInstance | None) -> None:
        if observed is not None and job.owns(observed):
            restarts_of(job.driver).set_restart_policy(observed.id)


class UnsetRestartPolicy(MemberHandler):
    """Disable automatic restarts of a member that is to be removed."""

    def is_cleanup(self, job: Job) -> bool:
        return True

    def evaluate(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        if observed is None or not job.owns(observed):
            return Done(message=say("there is nothing to restart"))
        if observed.restart_policy in {"", "no"}:
            return Done(message=say("does not restart automatically"))
        return None

    def apply(self, job: Job, observed: ObservedInstance | None) -> None:
        if observed is not None and job.owns(observed):
            restarts_of(job.driver).set_restart_policy(observed.id, restarts=False)


class ForgetMember(StepHandler):
    """Remove a member from the definition, but track its remaining volume.

    An unreachable host is assumed to have one, and is checked at cleanup.
    """

    def observe(self, job: Job) -> ObservedObject | None:
        if not is_known_unusable(job):
            with suppress(BackendError):
                return job.driver.find_volume(job.volume)
        return ObservedObject(id=job.volume, name=job.volume, labels=job.labels)

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        volume = job.volume if observed is not None and job.owns(observed) else ""
        text = say("{name} is no longer a member", name=job.member.name)
        return Done(message=text, result={"volume": volume})


class RemoveMember(MemberHandler):
    """Stop and remove the instance; its data is a separate step."""

    def is_cleanup(self, job: Job) -> bool:
        return member_has_left(job)

    def evaluate(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        return evaluate_removal(job, observed)

    def apply(self, job: Job, observed: ObservedInstance | None) -> None:
        if observed is not None and job.owns(observed):
            merge_before_removal(job.spec.name, job.driver, observed.id)
            keep_log(job, observed.id)
            job.guard()  # reading the log may have taken seconds
            job.driver.remove_instance(observed.id)


def build_launch(job: Job, moved: tuple[str, str] = ("", "")) -> LaunchSpec:
    """Return the member's launch settings, labeled with their hash.

    If the host's folder has `moved`, the hash uses the original path.
    """
    spec, member = job.spec, job.member
    flags = member_flags(
        spec,
        member,
        job.driver.data_dir(job.volume),
        start_flags(spec, member, formed=job.formed or bool(spec.snapshot))
        or job.backends.discovery.flags(spec, member),
        job.driver.files_dir(job.instance),
    )
    settings: dict[str, Any] = {
        "name": job.instance,
        "member": member.name,
        "version": spec.version,
        "image": job.images.get(member.host, ""),
        "flags": flags,
        "bind_address": spec.bind_address_of(member),
        "client_port": member.client_port,
        "peer_port": member.peer_port,
        "network": spec.network_name if spec.capabilities.networks else "",
        "volume": job.volume,
        "address": member.address,
        "aliases": network_aliases(spec, member) if spec.capabilities.networks else (),
        "name_servers": spec.discovery.name_servers
        if spec.capabilities.networks
        else (),
    }
    old_root, new_root = moved
    # Omit unset values, so the hash matches that of earlier versions.
    container_settings = {
        "memory": spec.memory,
        "cpus": spec.cpus,
        "own_labels": dict(spec.labels),
    }
    settings |= {name: value for name, value in container_settings.items() if value}
    original = settings | {"flags": relocate_flag_paths(flags, new_root, old_root)}
    labels = job.labels | {
        f"{LABEL}.member": member.name,
        f"{LABEL}.spec": spec_hash(original),
    }
    return LaunchSpec(labels=labels, **settings)


def exit_failure(job: Job, name: str, observed: ObservedInstance) -> Failed:
    """Return the failure of an exited member, diagnosed from its last log lines."""
    lines = job.backends.drivers[_host_of(job, observed)].log_tail(name, LINES_TO_READ)
    found = explain_log(lines)
    reason = _describe_exit(observed.member or name, observed)
    if found is None:
        last = quote(read_line(lines[-1]).message) if lines else NOTHING
        return Failed(
            code="member_exited",
            why=say("{why} Last log line: {last}", why=reason, last=last)
            if last
            else reason,
            advice=UNKNOWN_EXIT,
            evidence=select_evidence(lines, found),
        )
    return Failed(
        code=found.code,
        why=say("{why} {cause}", why=reason, cause=found.cause),
        advice=found.advice,
        evidence=select_evidence(lines, found),
        remedy=found.remedy,
    )


def _describe_exit(member: str, observed: ObservedInstance) -> Text:
    """Describe an exit: low codes are etcd's own, others mean it was killed."""
    if observed.exit_code is not None and observed.exit_code in _ETCD_EXIT_CODES:
        return say(
            "{member} exited unexpectedly with code {code}.",
            member=member,
            code=observed.exit_code,
        )
    return say(
        "{member} has stopped. {how}", member=member, how=describe_exit(observed)
    )


def _await_first_member(job: Job) -> None:
    """Give the first member a head start; the others wait for this step.

    A new member asks each peer whether the cluster exists, and waits a second for any
    that listens but does not serve yet. With discovery, it asks the store instead.
    """
    spec, member = job.spec, job.member
    is_first = spec.bootstrap not in BY_REGISTRY and member == spec.asked_first
    if is_first and spec.size > 1 and not job.formed:
        job.etcd.await_peer_answer(member.name, HEAD_START_SECONDS)


def _host_of(job: Job, observed: ObservedInstance) -> str:
    return job.step.host or job.spec.member(observed.member).host


def missing_instance_failure(
    job: Job, observed: ObservedInstance | None
) -> Failed | None:
    if observed is None:
        return Failed(
            code="member_lost",
            why=say("{name} was removed outside the panel.", name=job.instance),
            advice=say("Retry the operation to create what is missing."),
        )
    return (
        None
        if job.owns(observed)
        else name_conflict_failure(job.spec.instance_noun, observed)
    )


def _empty_volume_failure(job: Job, observed: ObservedInstance | None) -> Failed | None:
    """Return a failure if the volume was emptied after the member may have voted."""
    has_voted = job.formed and job.member.role == Role.VOTER
    if observed is None or not has_voted or job.driver.holds_data(observed.id):
        return None
    return Failed(
        code=lost_data.CODE,
        why=lost_data.describe_lost_data(job.spec, job.member),
        advice=lost_data.REPLACE_ADVICE,
    )


def _done_if_running(observed: ObservedInstance | None) -> Done | None:
    if observed is not None and observed.state == RunState.RUNNING:
        return Done(message=say("started {when}", when=observed.started_at[:19]))
    return None
