"""Direct key access through etcd's HTTP gateway, bypassing the panel."""

import base64
import json
import urllib.request
from typing import Any


def put(endpoint: str, key: str, value: str) -> bool:
    """Write a key and return whether a quorum committed it."""
    return _call(endpoint, "put", {"key": _b64(key), "value": _b64(value)}) is not None


def get(endpoint: str, key: str) -> str | None:
    """Read a key linearizably; only a member with a quorum responds."""
    response = _call(endpoint, "range", {"key": _b64(key)})
    if response is None or not response.get("kvs"):
        return None
    return base64.b64decode(response["kvs"][0]["value"]).decode()


def _call(endpoint: str, method: str, body: dict[str, str]) -> Any:
    request = urllib.request.Request(
        f"http://{endpoint}/v3/kv/{method}",
        method="POST",
        data=json.dumps(body).encode(),
    )
    try:
        with urllib.request.urlopen(request, timeout=10) as response:
            return json.loads(response.read())
    except OSError:
        return None


def _b64(text: str) -> str:
    return base64.b64encode(text.encode()).decode()
