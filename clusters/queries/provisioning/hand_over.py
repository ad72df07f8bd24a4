"""Preview the hand-over of a managed cluster: what ends, what stays, what is lost."""

from collections.abc import Iterator
from dataclasses import dataclass, fields
from datetime import datetime
from typing import Any

from clusters.core.errors import ConflictError, Problem
from clusters.core.hosts.systemd_layout import unit_name
from clusters.core.spec import BY_REGISTRY, ClusterSpec
from clusters.core.text import Text, say
from clusters.models import AuthObservation, Cluster, KeyCopy, MemberCertificate
from clusters.models.clusters.stopped import runs_outside_panel
from clusters.models.guards.protection import require_unprotected
from clusters.models.secrets.credentials import LoginLostError
from clusters.models.tls.key_backups import current_backups
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.provisioning.removals import preview_removal
from clusters.queries.texts import translate
from clusters.queries.tls.expiry import certificate_expiry
from clusters.queries.waiting_rollouts import rollout_notes

# The consent to the hand-over itself.
HAND_OVER = "hand_over"


@dataclass(frozen=True, kw_only=True, slots=True)
class HandOverView:
    """The `warnings` need consent; the `notes` do not.

    `certificates_expire_at` is when the first member's certificate expires.
    """

    name: str
    generation: int
    endpoints: tuple[str, ...]
    certificates_expire_at: datetime | None
    notes: tuple[Text, ...]
    warnings: tuple[Problem, ...]

    def as_json(self) -> dict[str, Any]:
        return {field.name: getattr(self, field.name) for field in fields(self)} | {
            "notes": [translate(note) for note in self.notes],
            "warnings": {one.code: translate(one.text) for one in self.warnings},
        }


def preview_hand_over(name: str) -> HandOverView:
    """Describe the hand-over; raise ConflictError if it is impossible."""
    cluster = find_cluster(name)
    require_unprotected(name)
    spec = cluster.to_spec()
    if spec.capabilities.local:
        raise _processes_error(name)
    expires_at = _first_expiry(cluster) if spec.has_certificates else None
    destinations = _key_destinations(cluster)
    warnings = {HAND_OVER: _describe_ended_work(name)}
    if spec.has_certificates and not destinations:
        warnings["ca_keys_deleted"] = _describe_key_loss(name)
    if _depends_on_panel_login(cluster):
        warnings["panel_login_deleted"] = _describe_login_loss(name)
    return HandOverView(
        name=name,
        generation=cluster.generation,
        endpoints=tuple(spec.published_client(m).url for m in spec.voters),
        certificates_expire_at=expires_at,
        notes=(
            *(note.text for note in rollout_notes(name, ends_service=True)),
            *_tls_notes(name, expires_at, destinations),
            *_member_notes(spec),
            *_dependency_notes(spec),
            *_later_notes(name, can_return="ca_keys_deleted" not in warnings),
        ),
        warnings=tuple(
            Problem(field="accept", code=code, text=text, can_accept=True)
            for code, text in warnings.items()
        ),
    )


def _processes_error(name: str) -> ConflictError:
    return ConflictError(
        say(
            "{name} cannot be handed over: its members are processes, whose data and "
            "program are in the panel's home.",
            name=name,
        ),
        code="members_in_home",
        advice=say(
            "Clone it onto a Docker or systemd host, and disconnect the clone: "
            "etcdpanel cluster clone {name} NEW-NAME --host HOST",
            name=name,
        ),
    )


def _describe_ended_work(name: str) -> Text:
    return say(
        "From now on, nobody checks or repairs {name}, backs it up, sends alerts about "
        "it, defragments it or upgrades it. Its members, data and snapshots are kept.",
        name=name,
    )


def _first_expiry(cluster: Cluster) -> datetime | None:
    """Prefer what the members were given: a renewal may not have reached them."""
    delivered = [row.expires_at for row in certificate_expiry(cluster.name).members]
    issued = MemberCertificate.objects.filter(member__cluster=cluster)
    return min(delivered or [row.expires_at for row in issued], default=None)


def _key_destinations(cluster: Cluster) -> list[str]:
    """Return the destinations whose key file has all the current CAs."""
    current = next(current_backups(Cluster.objects.filter(pk=cluster.pk)), None)
    if current is None:
        return []
    copies = KeyCopy.objects.filter(
        cluster_uuid=str(cluster.pk),
        digest=current.digest(),
        is_written=True,
        is_withdrawn=False,
    )
    return sorted(copies.values_list("place__name", flat=True))


def _describe_key_loss(name: str) -> Text:
    return say(
        "The panel deletes the CA keys, and no backup destination has a current copy. "
        "Without them, nobody can renew or issue a certificate. An admin can save them "
        "first: etcdpanel cluster export {name} FOLDER --ca-keys. A panel can take the "
        "cluster back only if they are at a destination that is approved for CA keys.",
        name=name,
    )


def _depends_on_panel_login(cluster: Cluster) -> bool:
    """Return whether no user may have root's rights once the panel lets go."""
    try:
        login = cluster.login
    except LoginLostError:
        return False
    if login is not None:
        return login.is_generated
    return AuthObservation.objects.filter(cluster=cluster, state__enabled=True).exists()


def _describe_login_loss(name: str) -> Text:
    return say(
        "Authentication is on, and the panel deletes its own credentials, which may be "
        "the only ones with the role root. Unless you can log in with that role, first "
        "add such a user (etcdpanel etcd-user add {name} admin --role root).",
        name=name,
    )


def _tls_notes(
    name: str, expires_at: datetime | None, destinations: list[str]
) -> Iterator[Text]:
    if expires_at is None:
        return
    yield say(
        "Nobody renews the members' certificates or revokes those of clients. The "
        "first member's certificate expires on {date}; from then on, clients and the "
        "other members refuse it.",
        date=f"{expires_at:%Y-%m-%d}",
    )
    yield say(
        "The panel's own client certificate is deleted. Issue the ones that you need "
        "first, also one for connecting the cluster again."
    )
    if destinations:
        yield say(
            "The CA keys stay at {destinations}. An admin can also save them: "
            "etcdpanel cluster export {name} FOLDER --ca-keys",
            destinations=", ".join(destinations),
            name=name,
        )


def _member_notes(spec: ClusterSpec) -> Iterator[Text]:
    hosts = dict.fromkeys(m.host for m in spec.members if m.is_stopped)
    if runs_outside_panel(spec):
        hosts.clear()
        yield say(
            "Members that were started outside the panel keep running. The panel's own "
            "stay stopped. Do not start them: they have the same ports."
        )
    for host in hosts:
        stopped = [member for member in spec.on(host) if member.is_stopped]
        instances = [spec.instance(member) for member in stopped]
        names = " ".join(instances)
        command = (
            f"docker update --restart unless-stopped {names} && docker start {names}"
        )
        if spec.capabilities.units:
            units = " ".join(map(unit_name, instances))
            command = f"systemctl enable --now --no-block {units}"
        yield say(
            "These members on {host} stay stopped: {names}. Unless an export replaces "
            "them, start them there: `{command}`",
            host=host,
            names=", ".join(member.name for member in stopped),
            command=command,
        )
    if unreachable := preview_removal(spec.name).unreachable:
        yield say(
            "Cannot reach {hosts}. The hand-over does not wait, and the members there "
            "are left as they are.",
            hosts=", ".join(unreachable),
        )
    if spec.old_data:
        yield say(
            "Nobody removes the old data of former members, or disables such a member "
            "if its host returns: {volumes}.",
            volumes=", ".join(f"{old.volume} ({old.host})" for old in spec.old_data),
        )


def _dependency_notes(spec: ClusterSpec) -> Iterator[Text]:
    if spec.has_own_dns:
        yield say(
            "Clients that look up SRV records need the name server {name} on {host}. "
            "Nobody updates its records or restarts it. To have Docker restart it, "
            "run: `docker update --restart unless-stopped {name}`",
            name=spec.dns_instance,
            host=spec.hosts[0],
        )
    if spec.bootstrap in BY_REGISTRY:
        yield say("The members no longer need the discovery service.")


def _later_notes(name: str, *, can_return: bool) -> Iterator[Text]:
    yield say(
        "The snapshots no longer expire. The name {name} and the ports stay reserved "
        "until the members and their data are removed from the hosts.",
        name=name,
    )
    yield say("Afterwards, you can connect it as an external cluster.")
    if can_return:
        yield say("An admin can also take it back, from the page of one of its hosts.")
