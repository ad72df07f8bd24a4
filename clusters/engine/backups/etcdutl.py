"""Find an etcdutl for a restore, and download one if the host has none that fits."""

from clusters.core.backups.revisions import CANNOT_RAISE, FIRST_ETCDUTL, FIRST_WITH_BUMP
from clusters.core.errors import BackendError
from clusters.core.etcd.images import full_reference
from clusters.core.etcd.releases import MINOR_RELEASES, Version, known_version
from clusters.core.text import say
from clusters.drivers.restore_support import restore_stopped_error
from clusters.engine.job import Job


def ensure_etcdutl(job: Job, host: str) -> str:
    """Return the image that has etcdutl; empty on a host without images."""
    spec = job.spec
    minimum = FIRST_WITH_BUMP if spec.raises_revision else FIRST_ETCDUTL
    cluster_version = Version.parse(spec.version)
    if spec.capabilities.images and (
        cluster_version is None or cluster_version >= minimum
    ):
        return job.images.get(host) or ensure_image(job, host, spec.version, spec.image)
    present = map(known_version, job.backends.drivers[host].etcdutl_versions())
    suitable = [version for version in present if version and version >= minimum]
    if suitable and spec.capabilities.units:
        return ""  # the driver uploads etcdutl without that version's etcd
    if suitable:
        image = ensure_image(job, host, str(max(suitable)))
    else:
        image = _download(job, host)
    return image if spec.capabilities.images else ""


def ensure_image(job: Job, host: str, version: str, image: str = "") -> str:
    """Return the pinned image or binary of an etcd version, pulling it if needed."""
    driver, reference = job.backends.drivers[host], version
    if job.spec.capabilities.images:
        reference = full_reference(image, job.backends.repositories[host], version)
    found = driver.find_image(reference)
    if found is None:
        driver.pull_image(reference, job.progress, job.stop)
        found = driver.find_image(reference)
    if found is None:
        raise restore_stopped_error()
    return found.pinned


def _download(job: Job, host: str) -> str:
    """Download etcd, trying each minor version: a mirror may carry only some."""
    errors = []
    for minor in sorted(
        line for line in MINOR_RELEASES if line >= FIRST_WITH_BUMP.major_minor
    ):
        try:
            return ensure_image(job, host, str(MINOR_RELEASES[minor].newest))
        except BackendError as error:
            if job.stop() or not job.backends.drivers[host].facts().usable:
                raise
            errors.append(error)
    if not job.spec.raises_revision:
        raise errors[0]
    raise BackendError(
        say(
            "Raising the revision needs etcdutl {version} or newer. {host} has none, "
            "and the download failed: {why}",
            version=str(FIRST_WITH_BUMP),
            host=host,
            why=errors[0].text,
        ),
        code=CANNOT_RAISE,
        advice=say(
            "Install a newer etcd there and retry. Or keep the revision "
            "(--keep-revision, or raise_revision: false), and restart every client "
            "afterwards: their watches would miss events without an error."
        ),
    )
