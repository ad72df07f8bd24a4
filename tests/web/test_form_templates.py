"""A form with inputs merges its changes with the stored values, or has a reason."""

import re
from itertools import chain

import pytest

from clusters.form_edits import SHOWN
from etcdpanel.installation import TEMPLATES

pytestmark = pytest.mark.quick

SOURCES = {
    str(path.relative_to(TEMPLATES)): path.read_text()
    for path in TEMPLATES.rglob("*.html")
}
FORM = re.compile(r'(?s)<form[^>]* method="post".*?</form>')
INCLUDE = re.compile(r'{% include "([^"]+)"')
INPUT = re.compile(
    r'<select|<textarea|{{ (field|form(\.\w+)?) }}|<input (?![^>]*(type="(hidden|'
    r'submit|password|file)"|name="(accept|confirm)"))'
)

WITHOUT_MERGE = {
    "it adds something new": (
        "account/_token_form.html",
        "alerts/silence_new.html",
        "clusters/auth/_first_application.html",
        "clusters/auth/add_etcd_role.html",
        "clusters/auth/add_etcd_user.html",
        "clusters/auth/application_add.html",
        "clusters/form.html",
        "clusters/security/_issue_form.html",
        "destinations/form.html",
        "hosts/add.html",
        "imports/form.html",
        "snapshots/_restore_new.html",
        "snapshots/_upload.html",
        "stores/_get_token.html",
        "stores/form.html",
        "users/new.html",
    ),
    "its inputs are the choices of one request, not stored settings": (
        "admin/clusters/store/delete.html",
        "clusters/auth/enable_auth.html",
        "clusters/delete.html",
        "clusters/security/revoke.html",
        "destinations/repair.html",
        "external/disconnect.html",
        "hosts/drain.html",
        "keys/_analysis_form.html",
        "keys/_search_form.html",
        "keys/copy.html",
        "keys/import.html",
        "keys/import_preview.html",
        "migration/_cut_over.html",
        "rollouts/apply.html",
        "rollouts/form.html",
        "rollouts/upgrade.html",
        "snapshots/_restore_keys.html",
        "snapshots/keys/compare.html",
        "snapshots/keys/diff.html",
        "snapshots/recover.html",
        "snapshots/restore.html",
        "snapshots/undo.html",
    ),
    "it takes a secret, which it never shows": (
        "channels/heartbeat.html",
        "clusters/credentials.html",
        "registration/login.html",
        "registration/login_code.html",
        "registration/password_change_form.html",
        "registration/set_password.html",
        "second_factor/remove.html",
        "second_factor/renew.html",
        "second_factor/set_up.html",
    ),
    "it sends only what to grant and what to revoke": (
        "clusters/auth/etcd_role.html",
        "clusters/auth/etcd_user.html",
    ),
    "etcd compares the key's revision": ("keys/edit.html",),
}


def expand(text):
    """Return the text with that of all templates that it includes."""
    seen, left = set(), [text]
    while left:
        names = set(INCLUDE.findall(left.pop())) & SOURCES.keys() - seen
        seen |= names
        left += (SOURCES[name] for name in names)
    return text + "".join(SOURCES[name] for name in seen)


def list_forms():
    """Yield each form. One with blocks is a form of each template that fills them."""
    for name, source in SOURCES.items():
        for form in FORM.findall(source):
            yield name, expand(form)
            for child, blocks in SOURCES.items() if "{% block " in form else ():
                if f'{{% extends "{name}"' in blocks:
                    yield child, expand(form + blocks)


def test_every_edit_form_carries_the_values_that_it_showed():
    found = {
        name
        for name, form in list_forms()
        if INPUT.search(form) and f'name="{SHOWN}"' not in form
    }
    assert found == set(chain.from_iterable(WITHOUT_MERGE.values())), (
        "Give the form an `Edit` and a row in test_stale_forms.py, or a reason here."
    )
