"""The bootstrap modes in the create form: cards, fields, versions, stores, zones."""

import pytest

from clusters.core.spec import BootstrapMode
from clusters.models import Cluster, Operation, Store
from clusters.web import labels
from tests.support import builders
from tests.web import discovery_builders

pytestmark = pytest.mark.usefixtures("docker")

URL = "http://etcd-discovery:2379/v2/keys/discovery/6c007a14875d53d9bf0ef5a6fc0257c8"


def card(page, mode):
    return page.root.id(f"mode-{mode}").parent


def plan(page):
    return page.root.id("plan").text


@pytest.mark.parametrize("mode", list(BootstrapMode))
def test_every_mode_has_a_card_with_text_and_a_diagram(visitor, mode):
    shown = card(visitor.get("/clusters/new/"), mode)
    assert str(labels.MODE_TITLES[mode]) in shown.text
    assert str(labels.MODE_SENTENCES[mode]) in shown.text
    picture = shown.one("svg", cls="mode-picture")
    assert picture["aria-hidden"] == "true"
    assert picture.all("circle")


def test_default_mode_is_static(visitor):
    page = visitor.get("/clusters/new/")
    assert page.answers["bootstrap"] == ["static"]


def test_a_form_that_names_no_mode_means_static(visitor):
    answers = visitor.answers(name="demo")
    del answers["bootstrap"]
    assert visitor.post("/clusters/new/", answers).status == 302
    assert Cluster.objects.get().bootstrap == "static"


def test_unknown_mode_is_a_field_error(visitor):
    page = visitor.create(bootstrap="gossip")
    assert page.status == 422
    assert "Choose one of: static" in page.notes("bootstrap")


@pytest.mark.parametrize(
    ("version", "mode", "reason"),
    [
        ("3.7.4", "discovery_v2", "etcd 3.7 no longer supports v2 discovery"),
        ("3.7.4", "discovery_public", "which supports only v2 discovery"),
        ("3.5.36", "discovery_v3", "etcd 3.5 does not support v3 discovery"),
        ("3.4.45", "discovery_v3", "etcd 3.4 does not support v3 discovery"),
        ("3.4.45", "dns_srv", "only with TLS"),
    ],
)
def test_unsupported_mode_stays_visible_with_the_reason(visitor, version, mode, reason):
    page = visitor.preview(version=version, tls="")
    assert page.root.id(f"mode-{mode}").has("disabled")
    assert reason in card(page, mode).text
    page = visitor.preview(version=version, bootstrap=mode, tls="")
    assert not page.root.id(f"mode-{mode}").has("disabled")
    assert reason in page.notes("bootstrap")
    assert visitor.create(version=version, bootstrap=mode, tls="").status == 422


@pytest.mark.parametrize(
    ("mode", "expected_versions"),
    [
        ("discovery_v2", ["3.6.17", "3.5.36", "3.4.45"]),
        ("discovery_v3", ["3.7.4", "3.6.17"]),
        ("dns_srv", ["3.7.4", "3.6.17", "3.5.36"]),
    ],
)
def test_versions_are_filtered_by_mode(visitor, mode, expected_versions):
    page = visitor.preview(bootstrap=mode, tls="")
    options = [o["value"] for o in page.root.id("id_version").all("option")]
    assert options == ["", *expected_versions]
    assert page.root.id("version-rest").text


def test_a_version_that_no_longer_fits_stays_chosen_and_is_marked(visitor):
    page = visitor.preview(bootstrap="discovery_v2", version="3.7.4")
    chosen = [o for o in page.root.id("id_version").all("option") if o.has("selected")]
    assert "not available for these hosts and this mode" in chosen[0].text


def test_one_click_store_is_offered_if_none_exists(visitor):
    page = visitor.preview(bootstrap="discovery_v2")
    assert "There is no discovery store for v2 yet." in page.notes("discovery.store")
    choice = page.root.id("store-choice")
    assert choice.one("button", value="make_store").text == "Create one now"
    assert "docker" in choice.text


def test_one_click_creates_a_store_and_keeps_the_input(visitor):
    answers = visitor.answers(
        name="orders",
        size="5",
        bootstrap="discovery_v2",
        member_names="a,b,c,d,e",
        network="etcd-net",
    )
    page = visitor.post("/clusters/new/", answers, intent="make_store")
    operation = Operation.objects.get()
    assert page.status == 302
    assert f"making={operation.pk}" in page.redirect_url
    store = Store.objects.get()
    assert (store.name, store.protocol) == ("etcd-discovery", "v2")
    spec = store.cluster.to_spec()
    assert (spec.serves, spec.network, spec.version) == ("v2", "etcd-net", "3.5.36")
    assert (spec.members[0].client_port, spec.members[0].peer_port) == (23790, 23800)
    back = visitor.get(page.redirect_url)
    assert back.answers["name"] == ["orders"]
    assert back.answers["size"] == ["5"]
    assert back.answers["member_names"] == ["a,b,c,d,e"]
    assert back.answers["bootstrap"] == ["discovery_v2"]
    assert back.answers["making"] == [str(operation.pk)]
    assert (
        "The store etcd-discovery is being created."
        in back.root.id("store-choice").text
    )
    assert back.root.id("plan")["data-again"] == "1"
    assert not back.root.id("plan").has("data-fingerprint")
    assert not Cluster.objects.filter(name="orders").exists()


def test_form_continues_when_the_store_is_ready(visitor):
    answers = visitor.answers(name="orders", bootstrap="discovery_v2")
    page = visitor.post("/clusters/new/", answers, intent="make_store")
    builders.end(Operation.objects.get())
    back = visitor.get(page.redirect_url)
    assert "The store etcd-discovery is ready." in back.root.id("store-choice").text
    assert "etcd-discovery" in plan(back)
    assert back.root.id("plan")["data-fingerprint"]
    assert visitor.post("/clusters/new/", back.answers).status == 302
    assert Cluster.objects.get(name="orders").ticket["store"] == "etcd-discovery"


def test_failed_store_shows_the_reason_and_can_be_retried(visitor):
    answers = visitor.answers(name="orders", bootstrap="discovery_v2")
    page = visitor.post("/clusters/new/", answers, intent="make_store")
    why = builders.say("Port 23790 is in use.").as_json()
    builders.end(Operation.objects.get(), "rejected", explanation=why)
    Cluster.objects.get().delete()
    back = visitor.get(page.redirect_url).root.id("store-choice")
    assert "could not be created" in back.text
    assert "Port 23790 is in use." in back.text
    assert back.one("button", value="make_store")


def open_store_form(visitor, **answers):
    sent = visitor.answers(name="orders", size="5", bootstrap="discovery_v2", **answers)
    page = visitor.post("/clusters/new/", sent, intent="open_store_form")
    page = visitor.get(page.redirect_url)
    return page, page.answers_of(page.root.one("form", action="/stores/new/"))


def test_the_store_form_and_its_result_lead_back_with_the_input(visitor):
    _, store = open_store_form(visitor, network="etcd-net")
    assert (store["protocol"], store["network"]) == (["v2"], ["etcd-net"])
    refused = visitor.post("/stores/new/", store, name="Bad")
    store = refused.answers_of(refused.root.one("form", action="/stores/new/"))
    url = visitor.post("/stores/new/", store, name="meet").redirect_url
    back = visitor.get(url)
    assert (back.answers["name"], back.answers["size"]) == (["orders"], ["5"])
    assert "The store meet is being created." in back.text
    assert "Waiting for the discovery store" in back.root.id("create").text
    operation = builders.end(Operation.objects.get())
    assert visitor.get(f"/operations/{operation.pk}/").root.one("a", href=url)
    assert visitor.post("/clusters/new/", visitor.get(url).answers).status == 302
    assert Cluster.objects.get(name="orders").ticket["store"] == "meet"


def test_leaving_the_store_form_keeps_the_input_but_no_key(visitor):
    page, _ = open_store_form(visitor, ca_key="private-key-text")
    assert "private-key-text" not in page.html
    back = visitor.get(page.root.one("a", cls="crumb")["href"])
    assert (back.answers["name"], back.answers["size"]) == (["orders"], ["5"])
    assert not Store.objects.exists()


def test_an_existing_store_of_the_other_protocol_is_chosen_on_return(visitor):
    _, store = open_store_form(visitor)
    other = {
        "kind": "external",
        "protocol": "v3",
        "member_url": "http://192.0.2.1:2379",
    }
    page = visitor.post("/stores/new/", store, name="prod", **other)
    answers = visitor.get(page.redirect_url).answers
    chosen = [answers[name] for name in ("name", "bootstrap", "discovery.store")]
    assert chosen == [["orders"], ["discovery_v3"], ["prod"]]


def test_a_named_store_that_failed_can_be_created_again(visitor):
    _, store = open_store_form(visitor)
    url = visitor.post("/stores/new/", store, name="meet").redirect_url
    builders.end(Operation.objects.get(), "rejected")
    Cluster.objects.get().delete()
    choice = visitor.get(url).root.id("store-choice")
    assert "The store meet could not be created." in choice.text
    assert choice.one("button", value="open_store_form")


def test_the_result_of_any_store_leads_to_a_cluster_that_uses_it(visitor):
    store = {"kind": "managed", "protocol": "v3", "name": "meet", "host": "docker"}
    url = visitor.post("/stores/new/", store).redirect_url
    label = "Create a cluster with this store"
    assert label not in visitor.get(url).text
    builders.end(Operation.objects.get())
    (link,) = (a for a in visitor.get(url).root.all("a") if a.text == label)
    assert visitor.get(link["href"]).answers["discovery.store"] == ["meet"]


def test_modes_come_from_the_recommended_one_to_the_last_resort(visitor):
    cards = visitor.get("/clusters/new/").root.id("mode-choice").all("label")
    assert [card["data-key"] for card in cards] == [
        *("static", "discovery_v3", "discovery_v2", "dns_srv", "discovery_public")
    ]
    assert [card for card in cards if "recommended" in card.text] == cards[:1]


def test_a_hosts_link_preselects_that_host(visitor):
    builders.host_row("second")
    links = visitor.get("/hosts/second/").root.all("a")
    (link,) = (a for a in links if a.text == "Create a cluster")
    assert visitor.get(link["href"]).answers["hosts"] == ["second"]


def test_double_submit_creates_one_store(visitor):
    answers = visitor.answers(name="orders", bootstrap="discovery_v3")
    first = visitor.post("/clusters/new/", answers, intent="make_store")
    second = visitor.post("/clusters/new/", answers, intent="make_store")
    assert first.redirect_url == second.redirect_url
    assert Store.objects.count() == 1


def test_invalid_store_request_is_a_field_error(visitor):
    answers = visitor.answers(bootstrap="discovery_v2", hosts="moon")
    page = visitor.post("/clusters/new/", answers, intent="make_store")
    assert page.status == 422
    assert "There is no host named moon." in page.notes("discovery.store")


def test_stores_are_filtered_by_protocol_and_show_their_state(visitor):
    discovery_builders.managed()
    discovery_builders.external(usable=False)
    page = visitor.preview(bootstrap="discovery_v2")
    options = [o.text for o in page.root.id("id_discovery.store").all("option")]
    assert options == [
        "Automatic: etcd-discovery",
        "etcd-discovery · usable · docker",
    ]
    page = visitor.preview(bootstrap="discovery_v3")
    options = [o.text for o in page.root.id("id_discovery.store").all("option")]
    assert options[1] == "prod · 10.1.2.3:2379 does not answer."


def test_store_of_another_protocol_stays_selected_with_an_error(visitor):
    discovery_builders.managed()
    discovery_builders.external()
    page = visitor.preview(
        **{"bootstrap": "discovery_v3", "discovery.store": "etcd-discovery"}
    )
    assert "etcd-discovery is a store for v2 discovery" in page.notes("discovery.store")
    assert (
        "etcd-discovery · not available for this mode"
        in page.root.id("store-choice").text
    )


def test_the_plan_gets_a_token_from_the_store(visitor):
    discovery_builders.managed()
    page = visitor.preview(bootstrap="discovery_v2")
    assert "Get a token from etcd-discovery" in plan(page)
    assert "Wait until all members have registered in etcd-discovery" in plan(page)


def test_a_user_supplied_token_is_used(visitor):
    discovery_builders.managed()
    page = visitor.preview(**{"bootstrap": "discovery_v2", "discovery.url": URL})
    assert URL in plan(page)
    created = visitor.create(
        **{"name": "demo", "bootstrap": "discovery_v2", "discovery.url": URL}
    )
    assert created.status == 302
    discovery_config = Cluster.objects.get(name="demo").ticket
    assert (discovery_config["url"], discovery_config["is_own"]) == (URL, True)


@pytest.mark.parametrize(
    ("mode", "field", "value", "expected_error"),
    [
        ("discovery_v2", "store", "moon", "There is no discovery store named moon."),
        ("discovery_v2", "token", "a b", "letters, digits, dots"),
        ("discovery_v2", "url", "ftp://x/y", ""),
        ("discovery_v2", "url", "http://127.0.0.1:2379/v2/keys/a", "container itself"),
        ("discovery_v3", "token", "a/b", "letters, digits, dots"),
        ("discovery_public", "service", "nowhere", ""),
        ("discovery_public", "url", "https://discovery.etcd.io/x", "32 hexadecimal"),
        ("dns_srv", "domain", "", "Enter the domain"),
        ("dns_srv", "domain", "1.2.3.4", "is a host"),
        ("dns_srv", "service_name", "A b", "a-z, 0-9"),
        ("dns_srv", "dns", "nobody", "Choose one of: managed, external."),
        ("dns_srv", "name_servers", "not an address", ""),
        ("dns_srv", "subnet", "10.0.0.0/33", ""),
    ],
)
def test_invalid_discovery_setting_is_a_field_error(
    visitor, mode, field, value, expected_error
):
    discovery_builders.managed()
    discovery_builders.external()
    answers = {"bootstrap": mode, "discovery.domain": "etcd.example.com"}
    page = visitor.create(**{**answers, f"discovery.{field}": value})
    assert page.status == 422
    notes = page.notes(f"discovery.{field}")
    assert notes
    assert expected_error in notes
    assert page.root.id("refused").all("a", href=f"#notes-discovery.{field}")
    assert not Cluster.objects.filter(serves="").exists()


def test_addresses_need_a_subnet_and_one_per_member(visitor):
    form_data = {"bootstrap": "dns_srv", "discovery.domain": "etcd.example.com"}
    form_data["discovery.addresses"] = "10.1.1.11"
    page = visitor.preview(**form_data)
    assert "Enter the subnet" in page.notes("discovery.subnet")
    page = visitor.preview(**form_data, **{"discovery.subnet": "10.1.1.0/24"})
    assert page.notes("discovery.addresses")


def test_input_for_other_modes_is_ignored(visitor):
    page = visitor.create(
        **{
            "name": "demo",
            "bootstrap": "static",
            "discovery.domain": "etcd.example.com",
            "discovery.token": "t",
        }
    )
    assert page.status == 302
    assert Cluster.objects.get().ticket == {}


def test_the_public_service_is_shown_with_its_state(visitor):
    page = visitor.get("/clusters/new/", bootstrap="discovery_public")
    field = page.root.id("id_discovery.service")
    assert field["placeholder"] == "https://discovery.etcd.io"
    assert "often down" in page.root.id("discovery").text
    assert "discovery.etcd.io" in plan(page)


def test_zone_records_can_be_copied_before_creating(visitor):
    page = visitor.preview(
        **{
            "bootstrap": "dns_srv",
            "discovery.domain": "etcd.example.com",
            "discovery.dns": "external",
        }
    )
    zone = page.root.id("zone")
    assert "Add these records to the zone" in zone.text
    lines = page.root.id("zone-lines").text
    assert "_etcd-server-ssl._tcp.etcd.example.com." in lines
    assert "_etcd-client-ssl._tcp.etcd.example.com." in lines
    assert "etcd1.etcd.example.com." in lines
    assert zone.one("button")["data-copy"] == "zone-lines"


def test_managed_dns_is_the_default_on_docker(visitor):
    page = visitor.preview(
        **{"bootstrap": "dns_srv", "discovery.domain": "etcd.example.com"}
    )
    keeper = page.root.id("dns-choice")
    assert keeper.one("input", value="managed").has("checked")
    assert "Records of the panel's name server cluster-1-dns" in page.text
    assert "Pull the image of the name server" in plan(page)


def test_process_hosts_default_to_external_dns(visitor, local):
    page = visitor.preview(
        **{
            "bootstrap": "dns_srv",
            "hosts": "local",
            "discovery.domain": "etcd.example.com",
        }
    )
    keeper = page.root.id("dns-choice")
    assert keeper.one("input", value="external").has("checked")


def test_proxies_are_offered_for_old_releases_only(visitor):
    page = visitor.preview(extra_members="1", version="3.5.36")
    assert "etcd4 proxy" in plan(page)
    assert "3 members of etcd 3.5.36" in plan(page)
    page = visitor.create(extra_members="1", version="3.6.17")
    assert page.status == 422
    assert "etcd 3.6.17 does not support proxies" in page.notes("extra_members")


def test_proxies_reach_the_definition(visitor):
    visitor.create(name="demo", extra_members="1", version="3.5.36")
    spec = Cluster.objects.get().to_spec()
    assert (spec.size, [m.name for m in spec.proxies]) == (3, ["etcd4"])


def test_enter_key_creates_no_store(visitor):
    """Browsers activate a form's first submit button on Enter."""
    page = visitor.post(
        "/clusters/new/", visitor.answers(bootstrap="discovery_v2"), intent="plan"
    )
    form = page.root.one("form", action="/clusters/new/")
    first = form.all("button", type="submit")[0]
    assert first["value"] == "create"


def test_mode_fields_work_without_javascript(visitor):
    """All fields are in the page; CSS shows those of the selected mode."""
    root = visitor.get("/clusters/new/").root
    for name in ("store", "token", "url", "service", "domain", "dns", "subnet"):
        field = root.all(name=f"discovery.{name}")[0]
        while "for-mode" not in field.classes:
            field = field.parent
        assert field.classes
