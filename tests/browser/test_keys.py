"""The Keys tab in Chromium, with the complete panel and a real cluster."""

from urllib.parse import urlencode

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect

from clusters.etcd.compat import etcdrpc, open_client
from tests.browser.conftest import ETCD_MINOR_VERSION, Tab
from tests.browser.test_end_to_end import PanelAddress, log_in, wait_for_success
from tests.browser.test_pages import TOO_WIDE
from tests.scenarios.panels import PanelClient, ports, unique
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until

MARKUP = '<img id="planted" src=x onerror=alert(1)>'
TAB_ROWS = """() => new Set([...document.querySelectorAll("#cluster-tabs > *")]
  .filter((tab) => tab.checkVisibility()).map((tab) => tab.offsetTop)).size"""


class Shop:
    """A cluster of the panel, a client of it, and a logged-in browser tab."""

    def __init__(self, api, tab):
        self.api, self.tab, self.name = api, tab, unique("keys")
        chosen = ports(1)
        version = dependencies.etcd_dir(ETCD_MINOR_VERSION).name
        api.succeeded(api.create(self.name, "local", size=1, version=version, **chosen))
        self.endpoint = f"127.0.0.1:{chosen['client_ports'][0]}"
        self.etcd = open_client("127.0.0.1", chosen["client_ports"][0], 30, None)

    def open(self, path="", **query):
        return self.tab.open(f"/clusters/{self.name}/keys/{path}?{urlencode(query)}")

    def values(self, prefix):
        return {meta.key: value for value, meta in self.etcd.get_prefix(prefix)}


@pytest.fixture(scope="module")
def shop(chromium, panel):
    tab = Tab(chromium, PanelAddress(panel), None)
    shop = Shop(PanelClient(panel), tab)
    log_in(tab)
    yield shop
    shop.etcd.close()
    shop.api.succeeded(shop.api.delete(shop.name))
    tab.close()


def click(page, name, role="link"):
    page.get_by_role(role, name=name, exact=True).click()


def choose(page, name):
    page.locator("#key-menu summary").click()
    page.locator("#key-menu").get_by_role("link", name=name, exact=True).click()


def save(page, value):
    page.locator(".cm-editor").first.wait_for()  # it replaces the textarea
    # `fill` selects before it focuses, and the editor may restore its own selection.
    page.get_by_label("Value", exact=True).press("ControlOrMeta+a")
    page.keyboard.insert_text(value)
    click(page, "Save", "button")


def test_a_prefix_deleted_by_mistake_is_restored_while_a_client_writes(shop):
    writer = ContinuousWriter([shop.endpoint])
    with writer.going_on():
        page = shop.open()
        click(page, "New key")
        page.get_by_label("Key", exact=True).fill("/app/config/color")
        save(page, "red")
        expect(page.locator("#value-text")).to_have_text("red")
        click(page, "Edit")
        save(page, "\nblue\n")
        expect(page.locator("#history li")).to_have_count(2)
        shop.etcd.put(b"/app/config/\xff", b"\0binary")
        shop.etcd.put("/app/other", "before the snapshot")
        status, answer = shop.api.ask("POST", f"/clusters/{shop.name}/snapshots/", {})
        assert status == 202, answer
        shop.api.succeeded(answer["operation"])
        shop.etcd.put("/app/other", "after the snapshot")

        click(page, "config/")
        choose(page, "Delete prefix…")
        click(page, "Delete 2 keys", "button")
        expect(page.get_by_text("2 keys are deleted.")).to_be_visible()
        assert shop.values("/app/config/") == {}
        written = len(writer.kept)
        until(lambda: len(writer.kept) > written)

        click(page, "Undo the delete")
        click(page, "Restore the keys", "button")
        wait_for_success(page, "Restore keys")
    assert shop.values("/app/") == {
        b"/app/config/color": b"\nblue\n",
        b"/app/config/\xff": b"\0binary",
        b"/app/other": b"after the snapshot",
    }
    assert writer.missing(shop.endpoint) == set()
    expect(shop.open(prefix="/app/config/").locator("tbody th")).to_have_count(2)


def test_the_restore_page_previews_each_choice_by_itself(shop):
    for key in ("/first/a", "/second/a", "/second/b"):
        shop.etcd.put(key, "kept")
    shop.etcd.delete_prefix("/first/")
    shop.etcd.delete_prefix("/second/")
    page = shop.tab.open(f"/clusters/{shop.name}/restore/")
    page.wait_for_load_state()

    page.get_by_label("Get deleted keys back").check()
    for prefix, keys in (("/first/", "1 key"), ("/second/", "2 keys")):
        page.get_by_label("Prefix").fill(prefix)
        expect(page.locator("#deletes strong")).to_have_text(keys)
    expect(page.get_by_label("Prefix")).to_be_focused()
    click(page, "Restore the keys", "button")

    wait_for_success(page, "Restore keys")
    assert (len(shop.values("/first/")), len(shop.values("/second/"))) == (0, 2)


def test_the_restore_page_keeps_a_choice_that_is_made_while_it_loads(shop):
    shop.etcd.put("/early/a", "kept")
    shop.etcd.delete_prefix("/early/")
    page, held = shop.tab.page, []
    page.route("**/restore_chooser*.js", lambda route: held.append(route), times=1)  # noqa: PLW0108 (Playwright cannot take a built-in)
    page.goto(f"{shop.tab.web.url}/clusters/{shop.name}/restore/", wait_until="commit")

    page.get_by_label("Get deleted keys back").check()
    page.get_by_label("Prefix").fill("/early/")
    held.pop().continue_()

    expect(page.locator("#deletes strong")).to_have_text("1 key")
    expect(page.get_by_role("radio", name="Get deleted keys back")).to_be_checked()


def test_the_keyboard_reaches_the_first_key_and_the_actions(shop):
    shop.etcd.put("/keyboard/a", "")
    page = shop.open(prefix="/keyboard/")
    page.wait_for_load_state()
    for key in ("Tab", "Tab", "Enter"):
        page.keyboard.press(key)
    expect(page.locator("[data-key-link]")).to_be_focused()

    page.locator("#actions-menu summary").focus()
    items = page.locator("#actions-menu :is(a, button):visible")
    for key, index in (("Down", 0), ("Down", 1), ("Up", 0), ("Up", -1)):
        page.keyboard.press(f"Arrow{key}")
        expect(items.nth(index)).to_be_focused()


def test_the_editor_alters_no_byte(shop):
    large = ("é" * 7499 + "x\n").encode() * 100
    for value in (b"\n\n a\t\n", b"\r\na\r\n", b"a\rb\n", b"\0\xff", large):
        before = shop.etcd.put("exact", value).header.revision
        page = shop.open("edit/", key="exact")
        click(page, "Save", "button")
        expect(page.get_by_text("The key is saved.")).to_be_visible()
        stored, metadata = shop.etcd.get("exact")
        assert (stored == value, metadata.mod_revision > before) == (True, True)


def test_a_watch_shows_changes_as_text_and_resumes_after_a_pause(shop):
    page = shop.open("watch/", prefix="/live/")
    expect(page.locator("#watch-state")).to_have_text("live")
    shop.etcd.put("/elsewhere", "1")
    shop.etcd.put(f"/live/{MARKUP}", MARKUP)
    expect(page.locator("#watch-events code")).to_have_text([f"/live/{MARKUP}", MARKUP])
    expect(page.locator("#planted")).to_have_count(0)
    assert Axe().run(page, "#keys").response["violations"] == []

    click(page, "Pause", "button")
    shop.etcd.delete(f"/live/{MARKUP}")
    click(page, "Pause", "button")
    expect(page.locator("#watch-events .tag")).to_have_text(["delete", "put"])
    page.locator("#watch-events a").first.click()
    expect(page.locator("#earlier")).to_contain_text("deleted since")
    expect(page.locator("#value-text")).to_have_text(MARKUP)


@pytest.mark.parametrize(("width", "scheme"), [(360, "dark"), (768, "light")])
def test_pages_with_keys_are_accessible_and_fit(shop, width, scheme):
    """tests/browser/test_accessibility.py opens these pages without a cluster."""
    prefix = f"/{'folder' * 20}/"
    key, lease = prefix + "key" * 40, shop.etcd.lease(3600)
    first = shop.etcd.put(key, '{"a": 1}', lease=lease).header.revision
    shop.etcd.put(key, f'{{"a": "{"word" * 90}"}}', lease=lease)

    def check(page):
        assert Axe().run(page, "main").response["violations"] == [], page.url
        assert page.evaluate("document.documentElement.scrollWidth") <= width, page.url
        # A text input scrolls its content by design.
        too_wide = [e for e in page.evaluate(TOO_WIDE) if not e.startswith("<input")]
        assert too_wide == [], page.url
        assert page.evaluate(TAB_ROWS) <= 1

    shop.tab.page.set_viewport_size({"width": width, "height": 800})
    shop.tab.page.emulate_media(color_scheme=scheme)
    for path in ("", "space/", "leases/", "delete-prefix/", "copy/", "import/"):
        check(shop.open(path, prefix=prefix))
    check(shop.open("key/", key=key, compare=first))
    check(shop.open("delete/", key=key))
    page = shop.open("edit/", key=key)
    shop.etcd.put(key, "theirs")
    save(page, "\nmine")
    expect(page.locator("#other-change")).to_contain_text("+theirs")
    expect(page.locator("#id_value")).to_have_value("\nmine")
    check(page)


def test_keys_that_no_snapshot_has_return_from_a_point_in_time(shop):
    revision = shop.etcd.put("/recent/a", "1").header.revision
    shop.etcd.delete_prefix("/recent/")
    page = shop.tab.open(f"/clusters/{shop.name}/snapshots/point-in-time/")
    page.get_by_label("Time (UTC").fill("2001-02-03 14:05")
    click(page, "Preview", "button")
    expect(page.locator("#notes-at")).to_contain_text("are known from")
    page.get_by_label("Time (UTC").fill("")
    page.get_by_label("Or a revision").fill(str(revision))
    click(page, "Preview", "button")
    expect(page.locator("#preview")).to_contain_text("Users and roles")
    assert Axe().run(page).violations_count == 0
    click(page, "Take this snapshot", "button")
    wait_for_success(page, f"Take a point-in-time snapshot of {shop.name}")
    click(page, "Compare keys…")
    page.get_by_label("Prefix", exact=True).fill("/recent/")
    click(page, "Compare", "button")
    expect(page.get_by_role("link", name="/recent/a", exact=True)).to_be_visible()


def find_checkout(page):
    """Search with the keyboard, leave the page, and go back to the match."""
    page.wait_for_load_state()
    page.keyboard.press("/")
    page.keyboard.type("/Checkout\n")
    expect(page.locator("#search-progress")).to_contain_text("50,000 of 50,000")
    page.keyboard.press("ArrowDown")
    expect(page.locator("#key-split mark")).to_contain_text(["/checkout"] * 2)
    assert Axe().run(page, "main").response["violations"] == []
    click(page, "Details")
    page.locator("#history").wait_for()
    page.go_back()
    expect(page.locator("#key-split mark")).to_contain_text(["/checkout"] * 2)
    assert "heckout" not in page.url


def test_a_route_is_found_edited_and_imported_into_another_cluster(shop, tmp_path):
    route = b'{"uri":"\\/page\\/%d","id":9007199254740993}'
    values = {b"/apisix/other/%05d" % n: b"x" for n in range(49_300)}
    values |= {b"/apisix/routes/%d" % n: route % n for n in range(698)}
    values[b"/apisix/routes/\xff"] = b"\0\xff"
    values[b"/apisix/routes/698"] = route.replace(b"page\\/%d", b"checkout")
    puts = [{"request_put": {"key": k, "value": v}} for k, v in values.items()]
    for start in range(0, len(puts), 128):
        shop.etcd.kvstub.Txn(etcdrpc.TxnRequest(success=puts[start : start + 128]))
    other = Shop(shop.api, shop.tab)
    shop.tab.page.set_viewport_size({"width": 1280, "height": 800})
    page = shop.open(prefix="/apisix/")
    expect(page.locator("#key-list tbody")).to_contain_text("49,300 keys")

    find_checkout(page)
    click(page, "Edit")
    expect(page.locator(".cm-line")).to_have_count(4)
    expect(page.locator("#editor-changes")).to_be_hidden()
    page.get_by_label("Value", exact=True).press("Control+End")
    page.keyboard.type(",")
    click(page, "Save", "button")
    expect(page.locator("#invalid-syntax")).to_contain_text("line 4")
    expect(page.locator("#editor-status")).to_contain_text("Not valid JSON")
    page.get_by_label("Value", exact=True).press("Control+End")
    for key in ("Backspace", "ArrowLeft", "ArrowLeft", "1"):
        page.keyboard.press(key)
    expect(page.locator("#editor-changes .cm-changedLine")).to_have_count(1)
    click(page, "Save", "button")
    expect(page.get_by_text("The key is saved.")).to_be_visible()
    edited = rb'{"uri":"\/checkout","id":90071992547409931}'
    assert shop.etcd.get("/apisix/routes/698")[0] == edited

    click(page, "routes/")
    with page.expect_download() as download:
        choose(page, "Export as etcdctl JSON")
    download.value.save_as(tmp_path / "routes.json")
    other.open()
    choose(page, "Import…")
    page.get_by_label("File").set_input_files(tmp_path / "routes.json")
    click(page, "Preview", "button")
    page.get_by_label("New prefix").fill("/staging/")
    click(page, "Import keys", "button")  # changed options are shown first
    expect(page.locator("#import-keys")).to_contain_text("/staging/0")
    assert Axe().run(page, "main").response["violations"] == []
    click(page, "Import keys", "button")
    wait_for_success(page, "Import keys")
    source = shop.values("/apisix/routes/").items()
    assert other.values("/") == {b"/staging/" + key[15:]: x for key, x in source}
    other.etcd.close()
    shop.api.succeeded(shop.api.delete(other.name))


def test_json_is_saved_in_its_own_layout_unless_the_user_chooses(shop):
    shop.etcd.put("/layout", '{"b": 1.0, "a": []}\r\n')
    page = shop.open("edit/", key="/layout")
    save(page, '{\n"b":1.0,\n"a":[1e3,"\\u00e9"]}')
    expect(page.get_by_text("The key is saved.")).to_be_visible()
    assert shop.etcd.get("/layout")[0] == b'{"b": 1.0, "a": [1e3, "\\u00e9"]}\r\n'
    shop.etcd.put("/layout", '{"a":{}}')
    shop.open("edit/", key="/layout").get_by_label("Save indented").check()
    click(page, "Save", "button")
    expect(page.get_by_text("The key is saved.")).to_be_visible()
    assert shop.etcd.get("/layout")[0] == b'{\n  "a": {}\n}'

    cases = [  # stored, edited, saved
        (' {"a" :1,  "a":[ ]} ', None, ' {"a" :1,  "a":[ ]} '),
        ('{"a":1, "b" : 2,"c":3}', '{"a":1,"b":5,"c":3}', '{"a":1, "b" : 5,"c":3}'),
        ('{ "a": 1 }', '{"a":{"b":", :"},"c":2}', '{ "a": { "b": ", :" }, "c": 2 }'),
        ("[1, 1, 1]", "[1,1]", "[1, 1]"),
        ("[1, 1]", "[1,1,1]", "[1, 1, 1]"),
        ("[1]", "[1,\n", "[1,\n"),
    ]
    script = """async (cases) => {
      const entry = document.querySelector("script[src*=key_editor]").src;
      const module = new URL("json_layout.js", entry);
      const { indentJson, restoreLayout } = await import(module);
      return cases.map(([old, now]) => restoreLayout(now ?? indentJson(old), old));
    }"""
    saved = shop.open("new/").evaluate(script, [list(case) for case in cases])
    assert saved == [case[2] for case in cases]


def test_arrow_keys_move_through_folders_and_values(shop):
    for key in ("a/1", "b/only/1", "b/only/2"):
        shop.etcd.put(f"/arrows/{key}", f" {key}\r\n")
    page = shop.open(prefix="/arrows/")
    expect(page.locator("#key-list tbody tr")).to_have_count(2)
    page.wait_for_load_state()
    with page.expect_navigation():
        for key in ("ArrowDown", "ArrowDown", "ArrowRight"):
            page.keyboard.press(key)
    for key in ("ArrowDown", "ArrowDown", "ArrowDown", "ArrowUp", "ArrowDown"):
        page.keyboard.press(key)
    expect(page.locator("#value-title")).to_have_text("/arrows/b/only/2")
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.locator("#copy-value").click()
    expect(page.locator("#copy-value")).to_have_text("Copied")
    assert page.evaluate("navigator.clipboard.readText()") == " b/only/2\r\n"
    page.locator("#key-list [aria-current=true]").first.press("ArrowLeft")
    expect(page.locator("#key-list tbody th")).to_have_text(["only/"])


def test_an_expired_login_loses_no_text(shop):
    shop.etcd.put("/login/a", "# note\na:   no\nb:\n      - 010\n")
    page = shop.open("edit/", key="/login/a")
    click(page, "Format", "button")
    page.context.clear_cookies()
    click(page, "Save", "button")
    expect(page.locator("#login-expired")).to_be_visible()
    shop.tab.page = page.context.new_page()
    log_in(shop.tab)
    shop.tab.page.close()
    shop.tab.page = page
    click(page, "Save", "button")
    expect(page.get_by_text("The key is saved.")).to_be_visible()
    assert shop.values("/login/") == {b"/login/a": b"# note\na: no\nb:\n  - 010\n"}


def test_typing_replaces_a_selection_beyond_the_visible_lines(shop):
    shop.etcd.put("/long", "line\n" * 5000)
    page = shop.open("edit/", key="/long")
    page.locator(".cm-content").press("Control+a")
    page.keyboard.type("ab")
    expect(page.locator("#id_value")).to_have_value("ab")


def test_typing_continues_when_the_editor_loads_late(shop):
    page, held = shop.open(), []

    def hold(route):
        held.append(route)

    page.route("**/codemirror.min*.js", hold, times=1)  # other tests use this page
    with page.expect_request("**/codemirror.min*.js"):
        click(page, "New key")
    page.get_by_label("Key", exact=True).fill("/app/late")
    page.locator("#id_value").press_sequentially("ear")
    (route,) = held
    route.continue_()
    page.locator(".cm-editor").first.wait_for()
    page.keyboard.type("ly")
    click(page, "Save", "button")
    expect(page.locator("#value-text")).to_have_text("early")


def test_format_leaves_a_template_alone(shop):
    shop.etcd.put("/template", text := "host: {{ .Host }}\nport:   80\n")
    page = shop.open("edit/", key="/template")
    click(page, "Format", "button")
    expect(page.locator("#editor-status")).to_contain_text("Not formatted")
    expect(page.locator("#id_value")).to_have_value(text)


def test_selected_keys_are_deleted(shop):
    for name in "abc":
        shop.etcd.put(f"/selected/{name}", name)
    page = shop.open(prefix="/selected/")
    page.wait_for_load_state()
    page.get_by_label("Select /selected/c").check()
    page.get_by_label("Select /selected/a").click(modifiers=["Shift"])
    expect(page.locator("#selection-count")).to_have_text("3 selected")
    page.get_by_label("Select /selected/a").uncheck()
    page.get_by_label("Select all").check()
    page.get_by_label("Select /selected/b").uncheck()
    click(page, "Delete selected keys…", "button")
    click(page, "Delete 2 keys", "button")
    expect(page.get_by_text("2 keys are deleted.")).to_be_visible()
    assert shop.values("/selected/") == {b"/selected/b": b"b"}
