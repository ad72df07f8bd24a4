"""What the user has entered so far in the form for a connection.

Browsers cannot refill a file input, and a page must not contain a key or a password.
So these travel between the steps in one hidden field, encrypted with the panel's key
and valid only for one login session, one page and a limited time.
"""

import json
from dataclasses import dataclass, field

from cryptography.fernet import InvalidToken
from django.http import HttpRequest, QueryDict
from django.views.decorators.debug import sensitive_variables

from clusters.core.compose.decoding import decode
from clusters.core.errors import Problem
from clusters.core.external import metrics_urls
from clusters.core.external.etcdctl_flags import split_endpoints, split_login
from clusters.core.external.pasted_command import PastedCommand
from clusters.core.external.request import CA_TOO_LONG, MAX_PEM_LENGTH, PEM_FIELDS
from clusters.core.text import say
from clusters.models.secrets.encryption import build_fernet, known_keys
from clusters.web.parameters import clean_text, parse_number, text_param

CREDENTIAL_FIELDS = (*PEM_FIELDS, "password")
LIFETIME_SECONDS = 3600
_MAX_TEXT_LENGTH = 10_000
_ONLY_ADDRESSES = say(
    "Give only addresses here. A command and credentials have their own fields."
)


@dataclass(kw_only=True, slots=True)
class Draft:
    """The form's values.

    In `credentials`, "" removes a stored one. `file_names` are those of uploads, and
    `paths` those that a pasted command names. `problems` arose while reading the form.
    `metrics_urls` is None if the form had no such field.
    """

    name: str = ""
    endpoints: tuple[str, ...] = ()
    metrics_urls: str | None = None
    user: str = ""
    via: str = ""
    server_name: str = ""
    accept: tuple[str, ...] = ()
    generation: int | None = None
    credentials: dict[str, str] = field(default_factory=dict, repr=False)
    file_names: dict[str, str] = field(default_factory=dict)
    paths: dict[str, str] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)

    def fill_in(self, command: PastedCommand) -> None:
        self.endpoints = command.endpoints
        self.user = command.user
        self.paths = dict(command.paths)
        if command.password:
            self.credentials["password"] = command.password


@sensitive_variables()
def read_draft(request: HttpRequest, sent: QueryDict, stored_user: str = "") -> Draft:
    """Return the submitted values on top of the credentials from earlier steps.

    The user field takes NAME:PASSWORD, unless it is a name whose password is known.
    """
    added = sent.getlist("add_endpoint") if sent.get("intent") != "edit" else []
    endpoints = " ".join([sent.get("endpoints", ""), *added])[:_MAX_TEXT_LENGTH]
    draft = Draft(
        generation=parse_number(sent.get("generation", "")) or None,
        name=text_param(sent, "name", 100),
        endpoints=split_endpoints(endpoints),
        via=text_param(sent, "via"),
        server_name=text_param(sent, "server_name", 300),
        accept=tuple(clean_text(code, 60) for code in sent.getlist("accept")),
    )
    if "metrics_urls" in sent:
        _read_metrics_urls(sent.get("metrics_urls", ""), draft)
    _restore_credentials(request, draft)
    for name in set(sent.getlist("remove")) & set(CREDENTIAL_FIELDS):
        draft.credentials[name] = ""
    for name in PEM_FIELDS:
        _read_pem(request, name, draft)
    password = sent.get("password", "")[:_MAX_TEXT_LENGTH]
    draft.user = text_param(sent, "user", _MAX_TEXT_LENGTH)
    if not draft.credentials.get("password") and draft.user != stored_user:
        draft.user, password = split_login(draft.user, password)
    if password:
        draft.credentials["password"] = password
    _hide_misplaced_secrets(draft)
    return draft


@sensitive_variables()
def encrypt_credentials(request: HttpRequest, draft: Draft) -> str:
    """Return the value of the hidden field, or "" if there is nothing to carry."""
    if not draft.credentials and not draft.paths:
        return ""
    content = [_scope(request), draft.credentials, draft.file_names, draft.paths]
    plain = json.dumps(content, ensure_ascii=False).encode(errors="replace")
    return build_fernet(_keys()).encrypt(plain).decode()


def _restore_credentials(request: HttpRequest, draft: Draft) -> None:
    token = request.POST.get("entered", "").encode(errors="replace")
    if not token:
        return
    try:
        scope, *values = json.loads(
            build_fernet(_keys()).decrypt(token, ttl=LIFETIME_SECONDS)
        )
    except InvalidToken:
        scope = None
    if scope == _scope(request):
        draft.credentials, draft.file_names, draft.paths = values
        return
    text = say(
        "The files and the password that you entered have expired. Enter them again."
    )
    draft.problems.append(Problem(field="", code="credentials_expired", text=text))


def _read_pem(request: HttpRequest, name: str, draft: Draft) -> None:
    """Take an uploaded file or else pasted text, if there is either."""
    upload = request.FILES.get(f"{name}_file")
    text = request.POST.get(name, "").strip()
    if upload is not None:
        text = decode(upload.read(MAX_PEM_LENGTH + 1))
    elif not text:
        return
    if not text.strip() or len(text.encode(errors="replace")) > MAX_PEM_LENGTH:
        error = say(
            "The file is empty or has more than {most} bytes.", most=MAX_PEM_LENGTH
        )
        if name == "ca" and text.strip():
            error = CA_TOO_LONG
        draft.problems.append(Problem(field=name, code="file_unreadable", text=error))
        return
    draft.credentials[name] = text
    draft.file_names[name] = clean_text(upload.name or "", 100) if upload else ""


def _read_metrics_urls(text: str, draft: Draft) -> None:
    """Take the text unless it has a password or a key, since the form shows it."""
    if "@" in text or "-----" in text or len(text) > 2 * _MAX_TEXT_LENGTH:
        code = metrics_urls.INVALID
        problem = Problem(field=metrics_urls.FIELD, code=code, text=_ONLY_ADDRESSES)
        draft.problems.append(problem)
    else:
        draft.metrics_urls = text.strip()


def _hide_misplaced_secrets(draft: Draft) -> None:
    """Drop endpoints with a password or a key in them, since the form shows them."""
    if not any("@" in word or word.startswith("-") for word in draft.endpoints):
        return
    draft.endpoints = ()
    draft.problems.append(
        Problem(field="endpoints", code="endpoint_invalid", text=_ONLY_ADDRESSES)
    )


def _scope(request: HttpRequest) -> list[str | None]:
    return [request.session.session_key, request.path]


def _keys() -> list[str]:
    """Return keys of their own, so that no stored ciphertext passes for a draft."""
    return [f"connection form:{key}" for key in known_keys()]
