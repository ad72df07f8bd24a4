"""A Compose file becomes a cluster: what of it is understood, its plan, the making."""

import pytest
from django.core.files.uploadedfile import SimpleUploadedFile

from clusters.models import Cluster, Operation
from tests import builders, secrets
from tests.web import discovering

pytestmark = pytest.mark.usefixtures("docker")


def compose(
    *more, image="quay.io/coreos/etcd:v3.6.17", names=("etcd1", "etcd2", "etcd3")
):
    """A file with one service a member, each with these lines of environment too."""
    members = ",".join(f"{name}=http://{name}:2380" for name in names)
    lines = ["services:"]
    for number, name in enumerate(names):
        lines += [
            f"  {name}:",
            f"    image: {image}",
            "    restart: always",
            "    ports:",
            f'      - "{21001 + number}:2379"',
            f'      - "{21101 + number}:2380"',
            "    environment:",
            f"      - ETCD_NAME={name}",
            f"      - ETCD_INITIAL_ADVERTISE_PEER_URLS=http://{name}:2380",
            f"      - ETCD_ADVERTISE_CLIENT_URLS=http://{name}:2379",
            *(
                f"      - {line}"
                for line in more or [f"ETCD_INITIAL_CLUSTER={members}"]
            ),
        ]
    return "\n".join(lines)


@pytest.fixture
def asked():
    return {
        "name": "orders",
        "host": "docker",
        "discovery": "keep",
        "compose": compose(),
    }


@pytest.fixture
def preview(visitor, asked):
    def read(**changes):
        return visitor.post("/clusters/import/preview/", asked, **changes)

    return read


def test_it_comes_with_a_free_name_and_waits_for_a_file(visitor):
    page = visitor.get("/clusters/import/")
    assert page.root.id("id_name")["value"] == "imported-1"
    assert "Add a Compose file to see the plan." in page.root.id("plan").text


def test_what_is_understood_is_said_by_service_and_key(preview):
    page = preview()
    understood = page.root.id("reading-understood").parent.parent.text
    assert "etcd1 It becomes the member etcd1." in understood
    changed = page.root.id("reading-changed").parent.parent.text
    assert "etcd1, etcd2, etcd3: restart" in changed
    plan = page.root.id("plan").text
    assert "3 members of etcd 3.6.17" in plan
    assert "127.0.0.1:21002" in plan
    assert "orders-etcd1-data" in page.text


def test_programs_beside_etcd_get_the_lines_that_they_need(preview, asked):
    app = """
  app:
    image: example/app
    environment: {STORE: "http://etcd1:2379"}
"""
    page = preview(compose=asked["compose"] + app)
    changed = page.root.id("reading-changed").parent.parent.text
    assert "http://etcd1:2379 after it joins the network orders-net" in changed
    assert "orders-net" in page.root.id("joining").text
    assert page.root.one("button", **{"data-copy": "joining"})


def test_what_is_not_understood_is_said_and_left_out(preview, asked):
    text = asked["compose"].replace("    restart: always", "    cpu_shares: 7")
    page = preview(compose=text)
    left_out = page.root.id("reading-not-understood").parent.parent.text
    assert "cpu_shares" in left_out


def test_a_file_becomes_an_operation(visitor, asked):
    page = visitor.post("/clusters/import/", asked)
    operation = Operation.objects.get()
    assert (page.status, page.redirect_url) == (302, f"/operations/{operation.pk}/")
    spec = Cluster.objects.get().to_spec()
    assert (spec.name, spec.version) == ("orders", "3.6.17")
    assert [member.client_port for member in spec.members] == [21001, 21002, 21003]


def test_a_file_of_this_computer_takes_the_place_of_the_text(visitor, asked):
    text = compose(names=("only",)).encode()
    sent = SimpleUploadedFile("compose.yml", text, content_type="text/yaml")
    page = visitor.post("/clusters/import/", asked, compose="x", file=sent)
    assert page.status == 302
    assert [m.name for m in Cluster.objects.get().to_spec().members] == ["only"]


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])
def test_a_file_may_be_saved_as_windows_does(visitor, asked, encoding):
    text = compose(names=("only",)).replace("\n", "\r\n").encode(encoding)
    sent = SimpleUploadedFile("compose.yml", text)
    page = visitor.post("/clusters/import/", asked, compose="", file=sent)
    assert page.status == 302


def test_a_file_that_is_too_large_is_told_once(preview):
    page = preview(compose=compose() + "#" * 300_000)
    assert page.notes("compose") == "The file is larger than 256 KiB."


def test_letters_of_a_code_page_are_refused_with_their_line(visitor, asked):
    text = compose().replace("ETCD_NAME=etcd1", "ETCD_NAME=größe")
    text = text.replace("services:", "services: # für alle", 1)
    sent = SimpleUploadedFile("compose.yml", text.encode("cp1252"))
    page = visitor.post("/clusters/import/", asked, compose="", file=sent)
    assert page.status == 422
    assert "Line 9: Not valid UTF-8." in page.notes("compose")


def test_a_env_file_gives_what_etcd_asks_for_and_the_rest_is_forgotten(
    visitor, asked, caplog
):
    caplog.set_level("DEBUG")
    sent = {"compose": secrets.SERVICES, "env_file": secrets.ENV_FILE}
    page = visitor.post("/clusters/import/", asked, **sent, intent="plan")
    assert "1 member of etcd 3.5.36" in page.root.id("plan").text
    kept = page.root.id("id_env_file").text
    assert kept.strip() == "ETCD_TAG=v3.5.36"
    refused = visitor.post("/clusters/import/", asked, **sent, name="Bad")
    broken = secrets.ENV_FILE + f"A {secrets.PASSWORD}=x"
    wrong = visitor.post("/clusters/import/", asked, **{**sent, "env_file": broken})
    assert "Line 6 of the .env" in wrong.notes("env_file")
    made = visitor.post("/clusters/import/", asked, **{**sent, "env_file": kept})
    assert (refused.status, wrong.status, made.status) == (422, 422, 302)
    shown = "".join(each.html for each in (page, refused, wrong, made))
    assert secrets.PASSWORD not in shown + secrets.everything_stored() + caplog.text


def test_a_env_file_may_be_one_of_this_computer(visitor, asked):
    sent = SimpleUploadedFile(".env", secrets.ENV_FILE.encode("utf-16"))
    page = visitor.post("/clusters/import/", asked, compose=secrets.SERVICES, env=sent)
    assert page.status == 302


def test_a_token_is_asked_about_when_there_is_one(visitor, preview):
    page = visitor.get("/clusters/import/")
    assert "Discovery token" not in page.text
    assert "Discovery token" not in preview().text
    url = "https://discovery.etcd.io/{uuid}"
    assert "Discovery token" in preview(compose=compose(f'"ETCD_DISCOVERY={url}"')).text


def test_without_a_script_the_file_is_read_by_a_button(visitor, asked):
    page = visitor.post("/clusters/import/", asked, intent="plan")
    assert page.status == 200
    assert "3 members of etcd 3.6.17" in page.root.id("plan").text
    assert "ETCD_NAME=etcd2" in page.root.id("id_compose").text
    assert not Cluster.objects.exists()


@pytest.mark.parametrize(
    ("changes", "field", "words"),
    [
        ({"compose": "- a\n- b"}, "compose", "not a Compose file"),
        ({"compose": "a: [\n"}, "compose", "Line "),
        ({"compose": "services: {}"}, "compose", ""),
        ({"name": "Bad"}, "name", "a-z, 0-9 and hyphens"),
        ({"host": "moon"}, "host", "There is no host named moon."),
        ({"version": "4.0.0"}, "version", ""),
        ({"discovery": "maybe"}, "discovery", "Choose one of: keep, renew."),
    ],
)
def test_what_is_wrong_stands_beside_its_field(visitor, asked, changes, field, words):
    page = visitor.post("/clusters/import/", asked, **changes)
    assert page.status == 422
    assert page.notes(field)
    assert words in page.notes(field)
    assert not Cluster.objects.exists()


def test_a_host_that_is_left_out_is_chosen(visitor, asked):
    page = visitor.post("/clusters/import/", asked, host="")
    assert page.status == 302
    hosts = Cluster.objects.get().members.values_list("host__name", flat=True)
    assert set(hosts) == {"docker"}


def test_a_port_in_the_file_that_is_taken_is_told_beside_the_file(visitor, asked):
    builders.cluster_row("neighbour", first_port=21001)
    page = visitor.post("/clusters/import/", asked)
    assert page.status == 422
    assert "21001" in page.notes("compose")


def test_nothing_at_all_is_no_file(visitor, asked):
    page = visitor.post("/clusters/import/", asked, compose=" ")
    assert page.status == 422
    assert "Paste a Compose file" in page.notes("compose")
    assert "Nothing was created." in page.root.id("refused").text


def test_a_taken_name_is_told_while_typing(preview):
    builders.cluster_row("orders")
    assert "A cluster named orders already exists" in preview().notes("name")


def test_a_dangerous_release_waits_for_its_box(visitor, asked):
    old = compose(image="quay.io/coreos/etcd:v3.5.1")
    page = visitor.post("/clusters/import/", asked, compose=old)
    assert page.status == 422
    box = page.root.one("input", name="accept", value="release_corrupting")
    assert not box.has("checked")
    page = visitor.post(
        "/clusters/import/", asked, compose=old, accept="release_corrupting"
    )
    assert page.status == 302
    assert Cluster.objects.get().accepted == ["release_corrupting"]


def test_a_used_up_token_is_said_to_need_a_fresh_one(preview):
    discovering.managed()
    url = "http://etcd-discovery:2379/v2/keys/discovery/{uuid}"
    text = compose(f'"ETCD_DISCOVERY={url}"')
    page = preview(compose=text)
    assert "Get a new token" in page.root.id("reading").text
    assert page.notes("discovery")
    page = preview(compose=text, discovery="renew")
    assert not page.notes("discovery")
    assert "Get a token from etcd-discovery" in page.root.id("plan").text


def test_a_fresh_looking_url_is_kept_byte_for_byte(visitor, asked):
    discovering.managed()
    url = (
        "http://etcd-discovery:2379/v2/keys/discovery/6c007a14875d53d9bf0ef5a6fc0257c8"
    )
    text = compose(f"ETCD_DISCOVERY={url}")
    page = visitor.post("/clusters/import/", asked, compose=text)
    assert page.status == 302
    assert Cluster.objects.get(name="orders").ticket["url"] == url


def test_sent_twice_it_is_one_operation(visitor, asked):
    key = visitor.get("/clusters/import/").root.one("input", name="key")["value"]
    first = visitor.post("/clusters/import/", asked, key=key)
    second = visitor.post("/clusters/import/", asked, key=key)
    assert first.redirect_url == second.redirect_url
    assert Operation.objects.count() == 1


def test_a_plan_that_changed_meanwhile_is_shown_with_the_difference(visitor, asked):
    free = "\n".join(
        line for line in asked["compose"].splitlines() if "79" not in line[-7:]
    )
    shown = visitor.post("/clusters/import/", asked, compose=free, intent="plan")
    hidden = {
        name: shown.root.one("input", name=name)["value"]
        for name in ("previewed", "answers", "seen", "key")
    }
    seen = hidden["seen"].replace("docker", "elsewhere")
    changed = {"compose": free, "previewed": "0" * 16, "seen": seen}
    page = visitor.post("/clusters/import/", {**asked, **hidden, **changed})
    assert page.status == 409
    told = page.root.id("refused").text
    assert "The plan has changed" in told
    assert "elsewhere" in told


def test_what_a_file_says_is_text_wherever_it_stands(preview):
    evil = "<script>window.__xss=1</script>"
    text = compose().replace("    restart: always", f'    labels: ["{evil}"]')
    html = preview(compose=text + f"\n# {evil}").html
    assert "<script>window" not in html


def test_the_button_waits_for_a_file_and_then_names_the_cluster(visitor, preview):
    waiting = visitor.get("/clusters/import/").root.id("create")
    assert "Paste a Compose file first" in waiting.text
    assert waiting.one("button")["data-fix"] == "notes-compose"
    assert "Create orders" in preview().root.id("create").text
    assert "Fix 1 problem" in preview(name="Bad").root.id("create").text


def test_variables_without_a_value_open_the_place_for_them(visitor, asked):
    def is_open(page):
        return page.root.id("settings").has("open")

    assert not is_open(visitor.get("/clusters/import/"))
    asked["intent"] = "plan"
    assert not is_open(visitor.post("/clusters/import/", asked))
    page = visitor.post("/clusters/import/", asked, compose=secrets.SERVICES)
    assert is_open(page)
    assert page.root.id("settings-line").has("data-needed")


def test_an_import_to_processes_speaks_of_no_container(preview, local):
    shown = preview(host="local")
    words = shown.root.id("reading").text + shown.root.id("plan").text
    assert "It listens on port 21001." in words
    for strange in ("publish", "network", "official image", "volume", "container"):
        assert strange not in words.lower(), strange


def test_one_of_several_clusters_is_chosen_by_a_service(visitor, docker):
    one = "{image: 'quay.io/coreos/etcd:v3.6.17'}"
    compose = f"services: {{a: {one}, b: {one}}}"
    page = visitor.post("/clusters/import/", compose=compose, name="x")
    assert "2 separate clusters: a; b." in page.notes("compose")
    assert page.root.id("id_service")["value"] == ""
    visitor.post("/clusters/import/", compose=compose, name="x", service="b")
    assert Cluster.objects.get().members.get().name == "b"
