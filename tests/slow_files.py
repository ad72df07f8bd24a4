"""The slow test files that `make test` samples.

A file that starts its own panel, machines or browser costs as much as a hundred unit
tests, so a run takes one in `ONE_IN` of each of the `GROUPS`. Files about data safety
are not listed. A data safety test in a listed file needs a name that `SAFETY_TEST`
matches, or the mark `siblings(one_in=1)`.
"""

import re
from pathlib import Path

ONE_IN = 4
# In the names of the test files about data safety.
SAFETY_FILE = re.compile(
    "restor|recover|undo|snapshot|backup|lost_data|lost_machines|superseded"
    "|machines/test_(hosts|moves|operations|outages)"
)
# Tests with such a name run even if their file is left out.
SAFETY_TEST = re.compile(
    "restor|recover|undo|snapshot|backup|superseded|_lose|_data_|_empt|_corrupt"
)

# The names of each folder's files, without `test_` and `.py`.
_NAMES = {
    "browser": """
        across_machines alerts authentication certificates checkup cluster cluster_tabs
        connect_cluster create create_machines create_tls discovery_end_to_end import
        login logs metrics modes moves operation overview pages screenshots short_form
        three_machines
    """,
    "drivers/docker": "connection engine_versions facts pull services",
    "drivers/ssh": "commands engines forwards login name_lookups rejections",
    "drivers/systemd": "host_check path_probe releases",
    "faults/outside": "conflicts engine_restarts killed_members lost_store pulls",
    "faults/panel": "broker clock health_monitor sweeps web worker_routing",
    "scenarios/alerts": "delivery upgrade warnings",
    "scenarios/discovery": "bootstrap compatibility drop_in name_server store_outage",
    "scenarios/health": "health_summary peer_connections prometheus",
    "scenarios/machines": """
        create exports guide renewal site systemd tls_create tunnels
    """,
    "scenarios/members": "changes container_settings keys logs rollouts upgrade",
    "scenarios/provisioning": "future_release newest_engine pull",
    "scenarios/tls": """
        authentication client_certificates create etcdctl exports renewal
    """,
    "up": "install login_throttling pipes remote",
}
GROUPS = [
    [f"tests/{folder}/test_{name}.py" for name in names.split()]
    for folder, names in _NAMES.items()
]


def is_safety_file(file: Path) -> bool:
    is_machines = file.parent.name == "machines"
    return bool(
        SAFETY_FILE.search(f"machines/{file.name}" if is_machines else file.name)
    )
