"""The `curl` lines with which the API page begins."""

import json

from clusters.core.etcd.auto_compaction import PRESELECTED_OPTIONS

_CURL = 'curl -sS -H "Authorization: Bearer $TOKEN"'


def example_create_body(name: str = "shop") -> dict[str, object]:
    """Return the request for the cluster that the form would create."""
    return {"name": name, "size": 3, "options": dict(PRESELECTED_OPTIONS)}


def format_quick_start(api_url: str, name: str) -> str:
    """Return the commands to create a cluster, wait, and read its endpoints.

    `halt_error` prints the response if the request was refused.
    """
    body = json.dumps(example_create_body(name))
    return (
        f"OPERATION=$({_CURL} -H 'Content-Type: application/json' \\\n"
        f"  -d '{body}' \\\n"
        f"  \"{api_url}clusters/\" | jq -r '.operation // halt_error')\n"
        f"{_CURL} -H 'Accept: text/event-stream' \\\n"
        f'  "{api_url}operations/$OPERATION/events/" | tail -n 2\n'
        f'{_CURL} "{api_url}clusters/{name}/" | '
        "jq '.client_locations // halt_error'"
    )
