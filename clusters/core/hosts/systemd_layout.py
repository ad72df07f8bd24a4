"""The names and paths that the panel uses on a machine with systemd."""

# Not `etcdpanel`, which is a likely name for the SSH login that may use sudo.
USER = "etcdpanel-member"
UNITS_DIR = "/etc/systemd/system"
INSTANCES_DIR = "/etc/etcdpanel"
VOLUMES_DIR = "/var/lib/etcdpanel"
RELEASES_DIR = "/opt/etcdpanel"
UNIT_PREFIX = "etcdpanel-"
FILES_FOLDER = "discovery"
# ProtectHome and PrivateTmp hide these from members.
HIDDEN_DIRS = ("/home", "/root", "/run/user", "/tmp", "/var/tmp")  # noqa: S108


def unit_name(instance: str) -> str:
    return f"{UNIT_PREFIX}{instance}.service"


def instance_dir(instance: str) -> str:
    """Return the folder with a member's secrets and certificates."""
    return f"{INSTANCES_DIR}/{instance}"


def files_dir(instance: str) -> str:
    return f"{instance_dir(instance)}/{FILES_FOLDER}"


def volumes_dir(data_folder: str) -> str:
    """Return the panel's own subfolder of a host's data folder, which may be empty."""
    return f"{data_folder}/etcdpanel" if data_folder else VOLUMES_DIR


def mount_record(data_folder: str) -> str:
    """Return the file that names the mount point of a data folder."""
    return f"{INSTANCES_DIR}/.mount{data_folder.replace('/', ':')}"


def volume_dir(volume: str, data_folder: str = "") -> str:
    return f"{volumes_dir(data_folder)}/{volume}"


def data_dir(volume: str, data_folder: str = "") -> str:
    return f"{volume_dir(volume, data_folder)}/data"


def program_path(version: str, program: str = "etcd") -> str:
    return f"{RELEASES_DIR}/{version}/{program}"
