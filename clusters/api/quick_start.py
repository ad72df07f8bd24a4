"""The `curl` lines with which the API page begins."""

import json

_CURL = 'curl -sS -H "Authorization: Bearer $TOKEN"'


def example_create_body(name: str = "shop") -> dict[str, object]:
    """Return the request for the cluster that the form would create."""
    return {"name": name, "size": 3}


def format_quick_start(api_url: str, name: str) -> str:
    """Return the commands to create a cluster, wait, and read its endpoints.

    They stop at the first error, which `halt_error` prints. jq reads all its input at
    once (-s), so that it also fails if there is no response.
    """
    body = json.dumps(example_create_body(name))
    return (
        f"OPERATION=$({_CURL} -H 'Content-Type: application/json' \\\n"
        f"  -d '{body}' \\\n"
        f'  "{api_url}clusters/" |\n'
        "  jq -Rsr '(fromjson? | .operation) // halt_error') &&\n"
        f"{_CURL} -f -H 'Accept: text/event-stream' \\\n"
        f'  "{api_url}operations/$OPERATION/events/" |\n'
        "  sed -n 's/^data: //p' | jq -sr 'map(select(.steps)) | last |\n"
        '    if .state == "succeeded" then .state\n'
        "    else {state, explanation, advice} | halt_error end' &&\n"
        f'{_CURL} "{api_url}clusters/{name}/" |\n'
        "  jq -Rs '(fromjson? | .client_locations) // halt_error'"
    )
