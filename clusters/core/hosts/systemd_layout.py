"""The names and paths that the panel uses on a machine with systemd."""

# Not `etcdpanel`, which is a likely name for the SSH login that may use sudo.
USER = "etcdpanel-member"
UNITS_DIR = "/etc/systemd/system"
INSTANCES_DIR = "/etc/etcdpanel"
VOLUMES_DIR = "/var/lib/etcdpanel"
RELEASES_DIR = "/opt/etcdpanel"
UNIT_PREFIX = "etcdpanel-"
FILES_FOLDER = "discovery"


def unit_name(instance: str) -> str:
    return f"{UNIT_PREFIX}{instance}.service"


def instance_dir(instance: str) -> str:
    """Return the folder with a member's secrets and certificates."""
    return f"{INSTANCES_DIR}/{instance}"


def files_dir(instance: str) -> str:
    return f"{instance_dir(instance)}/{FILES_FOLDER}"


def volume_dir(volume: str) -> str:
    return f"{VOLUMES_DIR}/{volume}"


def data_dir(volume: str) -> str:
    return f"{volume_dir(volume)}/data"


def program_path(version: str, program: str = "etcd") -> str:
    return f"{RELEASES_DIR}/{version}/{program}"
