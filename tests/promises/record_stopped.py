"""Adds a stopped and protected cluster, its clone and a kept key to a recorded home."""

import hashlib
from pathlib import Path
from typing import Any

from clusters.core.backups.key_file import KEY_FILE
from tests.promises.home import FIRST_PORT, RECORDED_PATH, change, etcdctl
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.panels import PanelClient
from tests.up.panels import until

REMOVED_DESTINATION = RECORDED_PATH / "removed-destination"
PASSPHRASE = "passphrase of a removed test destination"
KEY, VALUE = "/staging/key", "written before the stop"
ACCEPT = ["release_corrupting", "size_one", "breaks_quorum", "cuts_off_clients"]
_PATH = "/clusters/staging/"


def record_stopped(driven: PanelClient) -> dict[str, Any]:
    """Stop `staging` after a change of its bind address, and clone it as `review`."""
    one = {"size": 1, "accept": ACCEPT}
    ports = {"client_ports": [FIRST_PORT + 34], "peer_ports": [FIRST_PORT + 35]}
    driven.succeeded(driven.create("staging", "local", **one, **ports))
    driven.started("staging")
    consent = {"accept": ACCEPT, "confirm": "staging"}
    address = {"bind_address": "127.0.0.2"}
    submit_and_wait(driven, "POST", f"{_PATH}bind-address/", address | consent)
    driven.started("staging")
    etcdctl(*endpoints(driven, "staging"), "put", KEY, VALUE)
    change(driven, "PUT", f"{_PATH}protection/", {"protected": True})
    submit_and_wait(driven, "POST", f"{_PATH}stop/", consent)

    ports = {"client_ports": [FIRST_PORT + 36], "peer_ports": [FIRST_PORT + 37]}
    # The packaged etcdutl cannot raise the revision.
    clone = {"name": "review", "raise_revision": False}
    submit_and_wait(driven, "POST", f"{_PATH}clone/", clone | one | ports)
    driven.started("review")
    return {"cluster": "staging", "key_file": _remove_destination(driven)}


def hash_key_file(destination: Path) -> str:
    return hashlib.sha256((destination / KEY_FILE).read_bytes()).hexdigest()


def _remove_destination(driven: PanelClient) -> str:
    """Leave copies whose only key the panel keeps, and return the hash of its file."""
    (mounted := REMOVED_DESTINATION.with_name("mounted")).mkdir()
    body = {"name": "removed", "address": str(mounted), "passphrase": PASSPHRASE}
    change(driven, "POST", "/places/", body)
    until(lambda: driven.get(f"{_PATH}snapshots/")["results"][0]["places"])
    # Otherwise a sync could write the key file again.
    mounted.rename(REMOVED_DESTINATION)
    change(driven, "DELETE", "/places/removed/?confirm=removed", None)
    digest = hash_key_file(REMOVED_DESTINATION)
    (REMOVED_DESTINATION / KEY_FILE).unlink()
    return digest
