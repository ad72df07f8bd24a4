"""The snippets for a shell: etcdctl and curl.

They have no comments, which an interactive zsh would run as commands.
"""

import base64
import json

from clusters.core.text import NOTHING, join_sentences, say
from clusters.core.tls.client_files import (
    CA_FILE,
    CERTIFICATE_FILE,
    KEY_FILE,
    format_endpoints,
)
from clusters.core.tls.snippets.advice import (
    gateway_advice,
    variables_advice,
)
from clusters.core.tls.snippets.quoting import shell_word, string_literal
from clusters.core.tls.snippets.target import VALUE, Snippet, Target

_BREAK = " \\\n  "
INSTALL_ETCDCTL = say(
    "It needs etcdctl 3.4 or newer, which is part of each etcd release, and of the "
    "packages etcd-client (from Debian 12 and Ubuntu 24.04) and etcd (Homebrew)."
)
_BASE64 = say("Keys and values are in Base64.")
_NEEDS_JQ = say("The login needs jq.")
# Code 9 says that authentication is off. curl then omits the empty header.
# `halt_error` prints any other response without a token, which may not be JSON.
_JQ_FILTER = """'(fromjson? | if .code == 9 then "" else .token end) // halt_error'"""


def etcdctl_snippet(target: Target) -> Snippet:
    first, *files = etcdctl_flags(target)
    parts = [f"etcdctl {first}", *files]
    if target.needs_password:
        user = shell_word(target.user) if target.user else '"$ETCD_USER"'
        # Unlike a flag, the variable is not in the list of processes.
        parts = ['ETCDCTL_PASSWORD="$ETCD_PASSWORD"', *parts, f"--user={user}"]
    key = key_argument(target.key)
    calls = (f"put {key} {VALUE}", f"get {key}")
    # Joined by && so that a password prompt does not read the next line as its input.
    text = " &&\n".join(_BREAK.join([*parts, call]) for call in calls)
    login = variables_advice(target) if target.needs_password else NOTHING
    advice = join_sentences(login, INSTALL_ETCDCTL)
    return Snippet(key="etcdctl", title="etcdctl", text=text, help=advice)


def etcdctl_flags(target: Target) -> list[str]:
    """Return the flags for the endpoints and for the files, as a line each."""
    flags = [f"--endpoints={shell_word(format_endpoints(target.endpoints))}"]
    if target.has_tls:
        flags.append(f"--cacert={CA_FILE} --cert={CERTIFICATE_FILE} --key={KEY_FILE}")
    return flags


def key_argument(key: str) -> str:
    return ("-- " if key.startswith("-") else "") + shell_word(key)


def curl_snippet(target: Target) -> Snippet:
    files = f" --cacert {CA_FILE} --cert {CERTIFICATE_FILE} --key {KEY_FILE}"
    curl = "curl -sS" + (files if target.has_tls else "")
    choice = _choose_endpoint(target, curl)
    commands, advice = [], [gateway_advice(target)]
    if target.wants_login:
        commands.append(_log_in(target, curl))
        curl += f'{_BREAK}-H "Authorization: $TOKEN"'
        advice += [variables_advice(target), _NEEDS_JQ]
    key, value = (base64.b64encode(t.encode()).decode() for t in (target.key, VALUE))
    calls = {"put": {"key": key, "value": value}, "range": {"key": key}}
    commands += [
        f"{curl}{_BREAK}\"$ENDPOINT/v3/kv/{call}\" -d '{json.dumps(body)}'"
        for call, body in calls.items()
    ]
    return Snippet(
        key="curl",
        title="curl",
        text=f"{choice}\n" + " &&\n".join(commands),
        help=join_sentences(*advice, _BASE64),
        uses_gateway=True,
    )


def _choose_endpoint(target: Target, curl: str) -> str:
    """Return the lines that set ENDPOINT to the first healthy member."""
    urls = [shell_word(one.url) for one in target.endpoints]
    if len(urls) == 1:
        return f"ENDPOINT={urls[0]}"
    return (
        f"for ENDPOINT in {_BREAK.join(urls)}; do\n"
        f"  {curl} \\\n"
        '    -f -m 3 "$ENDPOINT/health" >/dev/null 2>&1 && break\n'
        "done"
    )


def _log_in(target: Target, curl: str) -> str:
    user = string_literal(target.user) if target.user else "env.ETCD_USER"
    body = shell_word(f"{{name: {user}, password: env.ETCD_PASSWORD}}")
    return (
        f"TOKEN=$(jq -n {body} |\n"
        f'  {curl}{_BREAK}"$ENDPOINT/v3/auth/authenticate" -d @- |\n'
        f"  jq -Rsr {_JQ_FILTER})"
    )
