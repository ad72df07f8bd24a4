"""Send the calls of the route table as a user."""

import json
import re
from copy import copy, deepcopy

from django.test import Client

from clusters import actions
from tests.routes.rows import SAMPLE_UUID

PARAMETER = re.compile(r"<(?:(\w+):)?(\w+)>")  # its converter and name
SAMPLES = {
    **dict.fromkeys(
        ("operation_id", "check_id", "run_id", "rollout_id", "drill_id"), SAMPLE_UUID
    ),
    **dict.fromkeys(("token_id", "channel_id", "snapshot_id"), SAMPLE_UUID),
    **dict.fromkeys(("alert_id", "silence_id", "analysis_id"), SAMPLE_UUID),
    "member": "etcd1",
    "user": "app",
    "role": "app",
    "channel": "on-call",
    "rule": "slow_disk",
    "user_id": 1,
    "form": "compose",
    "file": "compose.yml",
    "key": "pnl_0123456789a",
    "serial": "1f",
    "file_id": SAMPLE_UUID.hex,
    "code": "no_offsite_backup",
    "path": "guides/keys/",
    "uidb64": "MQ",
    "token": "abc-def",
}


def build_url(call, parameters=None):
    values = SAMPLES | {"name": call.name} | (parameters or {})
    path = PARAMETER.sub(lambda found: str(values[found[2]]), call.route)
    return "/" + path.replace("^", "nothing") + call.query.format(**values)


def is_refused(response):
    to_login = "/accounts/login/?next=" in response.headers.get("Location", "")
    return to_login or response.status_code in {401, 403}


class RoleClient:
    """A user's two clients: a session for pages and a token for the API."""

    def __init__(self, user=None, **limits):
        self.browser, self.program = Client(), Client()
        if user:
            self.browser.force_login(user)
            token = actions.create_token(user.username, "matrix", **limits)
            self.program = Client(headers={"Authorization": f"Bearer {token}"})

    def send(self, call, parameters=None):
        """Keep the cookies as they were, so that a rollback also undoes a logout."""
        client = self.program if call.is_for_programs else self.browser
        cookies = copy(client.cookies)
        response = _send(client, call, build_url(call, parameters))
        client.cookies = cookies
        return response


def _send(client, call, url):
    if call.method == "get":
        return client.get(url)
    if call.method == "post" and not call.is_for_programs:
        return client.post(url, deepcopy(call.body))  # sending a file consumes it
    if isinstance(call.body, bytes):
        body, kind = call.body, "application/octet-stream"
    elif call.route.rstrip("/").endswith("new"):  # as etcd asks for a discovery URL
        body, kind = "", "application/x-www-form-urlencoded"
    else:
        body, kind = json.dumps(call.body), "application/json"
    return client.generic(call.method.upper(), url, body, kind)
