"""The identity by which a worker recognizes the process hosts that it has."""

import functools
import logging
import os
import platform
import uuid
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from django.db.models import Q

from clusters.core.errors import Unavailable
from clusters.core.spec import LOCAL_KINDS
from clusters.core.text import say
from clusters.disk import make_folder, sync_folder
from clusters.models import Host

log = logging.getLogger(__name__)

HOME_ID_FILE = "home_id"
WORKER_ABSENT = "worker_absent"
_HOME_QUEUE_PREFIX = "home."


@dataclass(frozen=True, kw_only=True, slots=True)
class WorkerIdentity:
    """A worker's machine name, and the ID of its home.

    The members of a process host live in one home, whose ID is pinned as the host's
    `engine_id`. `home` is empty on SQLite, where there is only one home.
    """

    name: str
    home: str

    @property
    def queues(self) -> tuple[str, ...]:
        """Return the queues that only workers with this name or home consume."""
        return tuple(filter(None, (queue_for(self.name, ""), queue_for("", self.home))))

    @property
    def permitted_hosts_filter(self) -> Q:
        """Select the process hosts whose `worker` setting admits this worker."""
        return Q(kind__in=LOCAL_KINDS, worker__in={"", self.name})

    @property
    def foreign_hosts_filter(self) -> Q:
        """Select the process hosts that this worker must leave alone."""
        own = self.permitted_hosts_filter
        if self.home:
            own &= Q(engine_id=self.home)
        return Q(kind__in=LOCAL_KINDS) & ~own

    def is_excluded_from(self, host: Host) -> bool:
        """Return whether the row names another worker or another home."""
        return host.kind in LOCAL_KINDS and (
            host.worker not in {"", self.name}
            or bool(self.home and host.engine_id not in {"", self.home})
        )


def queue_for(name: str, home: str) -> str:
    """Return the queue of the named workers, else of those with this home, else ""."""
    if name:
        return f"worker.{name}"
    return f"{_HOME_QUEUE_PREFIX}{home}" if home else ""


def is_home_queue(queue: str) -> bool:
    return queue.startswith(_HOME_QUEUE_PREFIX)


def worker_absent_error(host: Host) -> Unavailable:
    if not host.worker:
        text = say(
            "The worker on the machine of {name} is not running.", name=host.name
        )
        start = say("Start it with its previous ETCDPANEL_HOME.")
    else:
        text = say(
            "The worker {worker} on the machine of {name} is not running.",
            worker=host.worker,
            name=host.name,
        )
        start = say(
            "Start it with ETCDPANEL_WORKER_NAME={worker} and, if the host has "
            "members, with its previous ETCDPANEL_HOME.",
            worker=host.worker,
        )
    advice = say(
        "{start} Operations on this host wait until then. If that folder is gone for "
        "good, accept the new machine on the host's page; the members then count as "
        "lost.",
        start=start,
    )
    return Unavailable(text, code=WORKER_ABSENT, advice=advice)


@functools.lru_cache(maxsize=16)
def get_home_id(home: Path) -> str:
    """Return the home's ID, creating it on first use.

    It moves with the home, so it survives a new hostname, path or container.
    """
    path = home / HOME_ID_FILE
    try:
        if not path.exists():
            _create_once(path)
        if stored := path.read_text().strip():
            return stored[:64]
    except OSError as error:
        log.warning("Could not store the ID of the home: %s", error)
    return uuid.uuid5(uuid.NAMESPACE_URL, f"{platform.node()}:{home}").hex


def _create_once(path: Path) -> None:
    """Write a new ID. Unlike a rename, a link fails if another process was first."""
    new_id = uuid.uuid4().hex
    temporary = path.with_name(f".{path.name}.{new_id}")
    make_folder(path.parent)
    try:
        temporary.touch(mode=0o600)
        with temporary.open("w") as file:
            file.write(new_id)
            file.flush()
            os.fsync(file.fileno())
        with suppress(FileExistsError):
            os.link(temporary, path)
    finally:
        temporary.unlink(missing_ok=True)
    sync_folder(path.parent)
