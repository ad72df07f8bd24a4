"""The Keys tab without JavaScript, against a real etcd."""

import html
import json
import re

import pytest
from django.apps import apps
from django.core.files.uploadedfile import SimpleUploadedFile

from clusters.core.keyspace.limits import HISTORY_PAGE_SIZE, PAGE_SIZE
from clusters.etcd.compat import etcdrpc
from clusters.models import ExternalCluster, Restriction
from clusters.models.audit import AuditEntry
from tests.web.keyspace.conftest import BASE
from tests.web.test_escaping import assert_inert

pytestmark = pytest.mark.real

MARKUP = '</textarea></pre>"><img src=x onerror=alert(1)>'
SECRET = "planted-value"


def follow(visitor, element, text):
    """Open the only link with this text."""
    (link,) = {a["href"] for a in element.all("a") if a.text == text}
    return visitor.get(link)


def names(page):
    return [row.one("th").text for row in page.root.one("tbody").all("tr")]


def typed(page):
    """Return the textarea's content as a browser submits it."""
    content = re.search(r"<textarea[^>]*>\n?(.*)</textarea>", page.html, re.DOTALL)[1]
    return re.sub(r"\r\n?|\n", "\r\n", html.unescape(content))


def submit(visitor, page, **changes):
    form = page.root.one("main").one("form")
    fields = {e["name"]: e["value"] for e in form.all("input") if e.has("value")}
    for option in form.all("option", selected=""):
        fields[option.parent["name"]] = option["value"]
    if form.all("textarea"):
        fields["value"] = typed(page)
    return visitor.post(form["action"], fields | changes)


def diff_lines(element):
    return [line.text for line in element.walk() if line.tag in {"del", "ins"}]


def revision(etcd, key):
    return etcd.get(key)[1].mod_revision


def test_a_newcomer_puts_a_first_key_that_the_panel_does_not_keep(
    visitor, etcd, caplog
):
    caplog.set_level("DEBUG")
    form = follow(visitor, visitor.get(BASE).root.id("no-keys"), "Put the first key")
    refused = submit(visitor, form, key="", value=SECRET)
    assert (refused.status, typed(refused)) == (422, SECRET)
    assert refused.notes("key") == "A key cannot be empty."

    saved = submit(visitor, refused, key="/app/color")
    assert etcd.get("/app/color")[0] == SECRET.encode()
    cookies = str(visitor.client.cookies)
    assert visitor.get(saved.redirect_url).root.id("value-text").text == SECRET
    history = visitor.get(saved.redirect_url).root.id("history")
    assert "key.put" in follow(visitor, history, "Audit log").root.one("tbody").text
    rows = [list(model._base_manager.values()) for model in apps.get_models()]
    assert SECRET not in f"{rows}{saved.headers}{cookies}{caplog.text}"
    assert SECRET not in str(dict(visitor.client.session))

    taken = submit(visitor, form, key="/app/color", value="other")
    assert "exists already" in taken.root.id("conflict").text
    assert submit(visitor, taken).status == 409
    assert etcd.get("/app/color")[0] == SECRET.encode()


def test_the_tree_has_folders_breadcrumbs_and_pages(visitor, etcd):
    keys = [f"/a/b/{number:03}" for number in range(PAGE_SIZE + 1)]
    etcd.transaction([], [etcd.transactions.put(k, "") for k in [*keys, "plain"]], [])
    page = visitor.get(BASE)
    assert names(page) == ["/", "plain"]
    page = follow(visitor, page.root.one("tbody"), "/")  # lone folders open
    assert page.root.id("key-path").text == "All keys / a/ b/"
    assert len(names(page)) == PAGE_SIZE
    assert page.root.id("key-total").text.startswith("101 keys")
    assert names(follow(visitor, page.root, "Next page")) == ["100"]
    assert names(follow(visitor, page.root.id("key-path"), "a/")) == ["b/"]
    assert names(visitor.get(BASE, prefix="/a/b/10")) == ["100"]
    assert "No key has this prefix" in visitor.get(BASE, prefix="/x").text
    assert visitor.get(BASE, cursor="?").status == 422


def test_a_folder_opens_although_its_name_is_too_long_for_a_key(visitor, etcd):
    folder = f"{'f' * 5000}/"
    first = etcd.put(f"{folder}a", "").header.revision
    for key in (f"{folder}b", "plain"):
        etcd.put(key, "")
    link = visitor.get(BASE).root.one("tbody").all("a")[0]
    assert names(visitor.get(link["href"])) == ["a", "b"]
    assert names(visitor.get(BASE, prefix=folder, revision=first)) == ["a"]


def test_odd_keys_and_markup_stay_text_on_every_page(visitor, etcd):
    key = b"\xff\\ &+%20#" + MARKUP.replace("/", "").encode()
    etcd.put(key, "before", lease=etcd.lease(3600))
    etcd.put(key, MARKUP, lease=etcd.lease(3600))
    listing = visitor.get(BASE)
    (shown,) = [code.text for code in listing.root.one("tbody").all("code")]
    assert shown.startswith(r"\xff\\ &+%20#<textarea>")
    page = follow(visitor, listing.root, shown)
    assert page.root.id("value-text").text == MARKUP
    links = ("Edit", "Delete…", "Changes", "Leases", "Space", "Watch")
    others = [follow(visitor, page.root, text) for text in links]
    counted = visitor.get(f"{BASE}delete-prefix/", prefix=shown)
    for each in (listing, page, counted, visitor.get(BASE, deleted=MARKUP), *others):
        assert each.status == 200
        assert_inert(each)
    assert submit(visitor, others[0], value="new").status == 302
    value, metadata = etcd.get(key)
    assert (value, bool(metadata.lease_id)) == (b"new", True)


def test_a_value_is_shown_in_each_format_and_downloaded_exactly(visitor, etcd):
    value = b'{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web"}}'
    etcd.put("/registry/web", value)
    page = visitor.get(f"{BASE}key/", key="/registry/web")
    assert "Kubernetes kind Pod v1 Name web" in page.root.id("metadata").text
    starts = {"JSON": '{ "api', "YAML": "apiV", "Text": '{"api', "Hex": "00000000 7b"}
    for title, start in starts.items():
        shown = follow(visitor, page.root.id("value"), title).root.id("value-text")
        assert shown.text.startswith(start)
    file = follow(visitor, page.root, "Download")
    assert file.html.encode() == value
    assert file.headers["Content-Disposition"] == 'attachment; filename="web"'
    assert file.headers["Cache-Control"] == "no-store"

    entries = AuditEntry.objects.count()
    assert (
        "Pod" not in visitor.get(f"{BASE}key/", key="/registry/web", part="live").html
    )
    assert AuditEntry.objects.count() == entries
    assert visitor.get(f"{BASE}key/", key="/gone").status == 404
    assert visitor.get(f"{BASE}key/", key="/registry/web", revision="x").status == 422


def test_an_earlier_revision_is_compared_and_put_back_until_compacted(visitor, etcd):
    for number in range(HISTORY_PAGE_SIZE + 1):
        last = etcd.put("k", f"v{number}").header.revision
    page = visitor.get(f"{BASE}key/", key="k")
    changes = follow(visitor, page.root.id("history").all("li")[0], "Changes")
    assert diff_lines(changes.root.id("value")) == ["-v19", "+v20"]
    older = follow(visitor, page.root, "Next page").root.id("history")
    first = follow(visitor, older, f"Revision {last - HISTORY_PAGE_SIZE}")
    compared = follow(visitor, first.root, "Compare with the current value")
    assert diff_lines(compared.root.id("value")) == ["-v0", "+v20"]
    submit(visitor, follow(visitor, first.root, "Put this value back…"))
    assert etcd.get("k")[0] == b"v0"

    etcd.compact(revision(etcd, "k"))
    assert visitor.get(f"{BASE}key/", key="k").root.id("compacted")
    gone = visitor.get(f"{BASE}key/", key="k", revision=last)
    assert "was compacted" in gone.root.id("keys-failure").text


def test_a_deleted_key_is_read_at_a_revision(visitor, etcd):
    written = etcd.put("/gone", "old").header.revision
    etcd.delete("/gone")
    page = visitor.get(f"{BASE}key/", key="/gone")
    assert page.root.one("head").one("title").text.startswith("/gone · shop")
    assert "Show the current value" not in page.text
    key, number = page.root.id("revision-form").all("input")
    query = {key["name"]: key["value"], number["name"]: written}
    assert visitor.get(f"{BASE}key/", **query).root.id("value-text").text == "old"


def test_a_long_name_is_shortened_and_still_opens_its_key(visitor, etcd):
    etcd.put("k" * 3000, "long")
    page = follow(visitor, visitor.get(BASE).root, "k" * 199 + "…")
    assert page.root.id("value-text").text == "long"


def test_a_key_in_a_url_must_be_utf_8(visitor, etcd):
    assert visitor.get(f"{BASE}key/?key=%FF").status == 422
    assert visitor.post(f"{BASE}edit/?key=%FF", {"value": "x"}).status == 422
    assert not list(etcd.get_all())


def test_saving_an_unedited_value_alters_no_byte(visitor, etcd):
    for value in (b"", b"\n\n a \n", b"a\r\nb\r\n", b"a\rb\n", b"\0\xff", b"&amp;"):
        before = etcd.put("k", value).header.revision
        submit(visitor, visitor.get(f"{BASE}edit/", key="k"))
        assert etcd.get("k")[0] == value
        assert revision(etcd, "k") > before


def test_a_binary_value_is_edited_as_hex_or_replaced_by_a_file(visitor, etcd):
    etcd.put("k", b"\0\xff")
    refused = submit(visitor, visitor.get(f"{BASE}edit/", key="k"), value="00 f")
    assert (refused.status, typed(refused)) == (422, "00 f")
    submit(visitor, refused, value="00\r\nfe")
    assert etcd.get("k")[0] == b"\0\xfe"

    large = b"\xff" * 1_500_000
    form = visitor.get(f"{BASE}edit/", key="k")
    submit(visitor, form, file=SimpleUploadedFile("value", large))
    assert "only the start" in visitor.get(f"{BASE}key/", key="k").root.id("value").text
    assert (
        "Choose the file" in submit(visitor, visitor.get(f"{BASE}edit/", key="k")).text
    )
    assert etcd.get("k")[0] == large


def test_a_conflict_keeps_the_text_and_shows_the_other_change(visitor, etcd):
    etcd.put("k", "base")
    form = visitor.get(f"{BASE}edit/", key="k")
    etcd.put("k", "theirs")
    page = submit(visitor, form, value="\r\nmine")
    assert (page.status, typed(page)) == (409, "\r\nmine")
    assert diff_lines(page.root.id("other-change")) == ["-base", "+theirs"]
    assert etcd.get("k")[0] == b"theirs"

    etcd.compact(etcd.put("k", "later").header.revision)
    page = submit(visitor, page, file=SimpleUploadedFile("value", b"filed"))
    assert diff_lines(page.root.id("other-change")) == ["-filed", "+later"]

    etcd.delete("k")
    page = submit(visitor, page)
    assert "deleted this key" in page.root.id("conflict").text
    for _click in range(2):
        assert submit(visitor, page).status == 302
    value, metadata = etcd.get("k")
    assert (value, metadata.version) == (b"filed", 1)


def test_deletes_remove_only_what_was_shown(visitor, etcd):
    for key in ("/a/1", "/a/2", "/ab", "/b"):
        etcd.put(key, "old")
    key_form = visitor.get(f"{BASE}delete/", key="/b")
    prefix_form = follow(
        visitor, visitor.get(BASE, prefix="/a/").root, "Delete prefix…"
    )
    assert prefix_form.root.one("h1").text == "Delete 2 keys?"
    assert prefix_form.root.id("no-snapshot")
    etcd.put("/b", "new")
    etcd.put("/a/3", "new")
    key_form, prefix_form = submit(visitor, key_form), submit(visitor, prefix_form)
    assert (key_form.status, prefix_form.status) == (409, 409)
    assert prefix_form.root.one("h1").text == "Delete 3 keys?"
    assert len(list(etcd.get_all())) == 5

    submit(visitor, key_form)
    page = visitor.get(submit(visitor, prefix_form).redirect_url)
    assert "3 keys are deleted." in page.text
    assert names(page) == ["ab"]
    restore, _history = page.root.id("undo-delete").all("a")
    before = etcd.get_response("/ab").header.revision - 1
    assert restore["href"].endswith(f"/?what=keys&prefix=/a/&delete={before + 1}")

    chooser = follow(visitor, page.root.id("key-menu"), "Restore keys…")
    assert (chooser.status, chooser.root.id("id_prefix")["value"]) == (200, "/")
    assert not chooser.root.id("id_at").has("aria-invalid")
    assert chooser.root.one("input", value="delete").has("checked")

    deleted = follow(visitor, page.root, "Show the deleted keys")
    assert names(deleted) == ["1", "2", "3"]
    assert f"keys at revision {before}." in deleted.root.id("earlier-keys").text
    assert "Delete prefix" not in deleted.text
    current = follow(visitor, deleted.root, "Show the current keys")
    assert "No key has this prefix" in current.text
    key = follow(visitor, deleted.root.one("tbody"), "3")
    submit(visitor, follow(visitor, key.root, "Put this value back…"))
    assert etcd.get("/a/3")[0] == b"new"

    etcd.compact(before + 1)
    compacted = follow(visitor, page.root, "Show the deleted keys")
    assert "these are the current keys" in compacted.root.id("earlier-keys").text


def test_a_lease_is_found_and_has_its_revoke_command(visitor, etcd):
    held, leaked = etcd.lease(86_400), etcd.lease(86_400)
    etcd.put("lock", "", lease=held)
    page = visitor.get(f"{BASE}leases/?keys=without&min_ttl=86400&sort=-ttl")
    assert names(page) == [f"{leaked.id:016x}"]
    assert "/help/guides/keys/#find-and-revoke-leases" in page.html
    command = follow(visitor, page.root, "Revoke lease…").root.id("revoke-command").text
    assert re.fullmatch(
        rf"etcdctl --endpoints=\S+ lease revoke {leaked.id:016x}", command
    )
    for typed in (str(leaked.id), hex(leaked.id), hex(leaked.id).upper()):
        for field in ("id", "lease"):
            found = visitor.get(f"{BASE}leases/?{field}={typed}")
            assert names(found) == [f"{leaked.id:016x}"]
    failure = visitor.get(f"{BASE}leases/?min_ttl=1.5").root.id("keys-failure").text
    assert failure.startswith("The minimum and the maximum TTL are whole seconds")
    refused = visitor.get(f"{BASE}leases/?sort=age&key_prefix=lock").root
    assert "must be one of" in refused.id("keys-failure").text
    assert refused.one("input", name="key_prefix")["value"] == "lock"
    held.revoke()
    leaked.revoke()


def test_a_viewer_sees_names_leases_and_sizes_but_no_value(visitor, etcd, ann):
    lease = etcd.lease(3600)
    etcd.put("lock", SECRET, lease=lease)
    etcd.put("big/1", SECRET * 1000)
    Restriction.objects.create(user=ann)
    page = visitor.get(BASE)
    assert "Operator role" in page.root.id("names-only").text
    leases = follow(visitor, page.root.one("tbody"), "lease")
    assert names(leases) == [f"{lease.id:016x}"]
    assert leases.root.one("tbody").text.endswith("1 h lock")
    space = follow(visitor, page.root, "Space")
    folders = follow(visitor, space.root, "Current values by folder")
    assert names(folders) == ["big/", "lock"]
    for link in {a["href"] for a in page.root.id("main").all("a")}:
        opened = visitor.get(link)
        assert opened.status == 200, link
        assert SECRET not in opened.html
    for path in ("key", "download", "edit", "delete"):
        assert visitor.get(f"{BASE}{path}/", key="lock").status == 403


def test_an_external_cluster_is_read_only_until_writing_is_allowed(visitor, etcd):
    form = visitor.get(f"{BASE}new/")
    ExternalCluster.objects.update(allows_key_writes=False)
    assert submit(visitor, form, key="k").status == 409
    page = visitor.get(BASE)
    assert "New key" not in page.text
    question = follow(visitor, page.root.id("read-only"), "Allow writing…")
    submit(visitor, question, allowed=question.root.id("main").one("button")["value"])
    assert submit(visitor, form, key="k").status == 302

    settings = visitor.get("/clusters/shop/settings/").root.id("key-writes")
    question = follow(visitor, settings, "Make keys read-only…")
    submit(visitor, question, allowed=question.root.id("main").one("button")["value"])
    assert not ExternalCluster.objects.get().allows_key_writes


def test_a_value_that_no_longer_parses_is_saved_only_once_accepted(visitor, etcd):
    for old, new in (('{"pool":60}', '{"pool":60,}'), ("a: 1\nb: 2\n", "a: 1\nb: [")):
        etcd.put("/a", old)
        asked = submit(visitor, visitor.get(f"{BASE}edit/?key=/a"), value=new)
        assert (
            "but the new one is not" in asked.root.one("div", id="invalid-syntax").text
        )
        assert f"+{new.splitlines()[-1]}" in diff_lines(asked.root)
        assert (typed(asked).replace("\r", ""), etcd.get("/a")[0]) == (
            new,
            old.encode(),
        )
        submit(visitor, asked, accept="invalid_syntax", encoding="lf")
        assert etcd.get("/a")[0] == new.encode()


def test_a_new_key_can_expire_and_a_refused_one_leaves_no_lease(visitor, etcd):
    form = visitor.get(f"{BASE}new/")
    assert "Enter seconds" in submit(visitor, form, key="/a", ttl="soon").html
    before = len(etcd.leasestub.LeaseLeases(etcdrpc.LeaseLeasesRequest()).leases)
    for value in "12":
        submit(visitor, form, key="/a", value=value, ttl="1h30m")
    assert etcd.get_lease_info(etcd.get("/a")[1].lease_id).grantedTTL == 5400
    assert (
        len(etcd.leasestub.LeaseLeases(etcdrpc.LeaseLeasesRequest()).leases)
        == before + 1
    )


def test_selected_keys_are_deleted_together_or_not_at_all(visitor, etcd):
    for key in ("/a:1", "/b"):
        etcd.put(key, "1")
    for has_changed in (True, False):
        boxes = visitor.get(f"{BASE}?prefix=/").root.all("input", name="selected")
        if has_changed:
            etcd.put("/b", "2")
        selected = [box["value"] for box in boxes]
        visitor.post(f"{BASE}delete-selected/", {"selected": selected, "confirm": ""})
        assert len(list(etcd.get_all())) == (2 if has_changed else 0)


def test_a_search_shows_matches_as_text(visitor, etcd):
    etcd.put(f"/{MARKUP}", "x" * 100 + MARKUP)
    etcd.put("/other", "y")
    page = visitor.post(f"{BASE}search/", {"value": MARKUP})
    assert_inert(page)
    assert names(page) == [f"/{MARKUP}"]
    assert page.root.one("td", cls="key-preview").text == f"…{'x' * 40} {MARKUP}"


def test_one_text_finds_names_and_escaped_values(visitor, etcd, ann):
    etcd.put("/a", escaped := rf'{{"city":"\u4e0a\u6d77","b":"{SECRET}"}}')
    etcd.put("/b", "北京")
    etcd.put("/上海", SECRET)

    def search(text):
        page = visitor.post(f"{BASE}search/", {"text": text})
        rows = page.root.one("tbody").all("tr")
        return page, [[cell.text for cell in row.all("td")[:-1]] for row in rows]

    page, cells = search("上海")
    assert [mark.text for mark in page.root.all("mark")] == [r"\u4e0a\u6d77", "上海"]
    assert cells[1] == [SECRET, "13 bytes"]
    assert follow(visitor, search("/b")[0].root, "Go to prefix").root.id("key-list")
    headers = {"X-Search-Text": "%22city%22:%22"}  # indenting would split it
    pane = visitor.client.get(f"{BASE}pane/?key=/a", headers=headers).text
    assert "<mark>&quot;city&quot;:&quot;</mark>" in pane
    assert html.escape(json.dumps(escaped)) in pane

    Restriction.objects.create(user=ann)
    page, cells = search("上海")
    assert (cells, SECRET in page.html) == ([["13 bytes"]], False)
    assert search(SECRET)[1] == []
