"""SAS tokens and the machine's identity, on pages, in REST and in commands."""

import io
import logging
from contextlib import suppress

import pytest
from django.core.management import call_command, load_command_class

from clusters.actions import Actor
from clusters.backups.destination import SnapshotDestination
from clusters.core.text import say
from clusters.management import destinations
from clusters.models import Destination
from clusters.models.audit import AuditEntry
from clusters.models.operation import Via
from clusters.models.secrets.encryption import decrypt_fields
from etcdpanel.logs import EscapingFormatter
from tests.support.backups.new_destinations import pass_destination_tests

CONTAINER = "http://127.0.0.1:1/devstoreaccount1/backups"
SAS = "sp=rwdl&se=2999-01-01&sv=2022-11-02&sr=c&sig=canary"
SAS_URL = f"{CONTAINER}?{SAS}"
KEY = "canaryAA"


@pytest.fixture(autouse=True)
def _no_store_is_opened(monkeypatch, db):
    monkeypatch.setattr(destinations, "SYNC_TIMEOUT_SECONDS", 0.0)
    pass_destination_tests(monkeypatch)
    monkeypatch.setattr(
        SnapshotDestination, "__init__", lambda *_, **__: pytest.fail("opened")
    )


@pytest.fixture(params=["page", "rest", "command"])
def send(request, client, ann, tmp_path):
    """Add a destination as ann, or change it if no address is given."""
    client.force_login(ann)

    def page(**values):
        path = "/destinations/new/" if "address" in values else "/destinations/az/key/"
        return client.post(
            path, {"kind": "azure", "encrypt": "no", **values}, follow=True
        ).text

    def rest(**values):
        method, path = (
            (client.post, "") if "address" in values else (client.patch, "az/")
        )
        values |= {"encryption": False} if "address" in values else {}
        return method(f"/api/v1/destinations/{path}", values, "application/json").text

    def command(name="az", address="", secret_key="", **options):
        module = "add_destination" if address else "change_destination"
        loaded, out = load_command_class("clusters", module), io.StringIO()
        loaded.actor = Actor(user=ann, via=Via.COMMAND)
        (tmp_path / "key").write_text(secret_key)
        words = filter(None, [name, address, f"--secret-key-file={tmp_path}/key"])
        plain = ["--no-encryption"] if address else []
        with suppress(SystemExit):
            call_command(loaded, *words, *plain, stdout=out, stderr=out, **options)
        return out.getvalue()

    return {"page": page, "rest": rest, "command": command}[request.param]


def set_role(user, *, is_admin):
    user.is_superuser = is_admin
    user.save()


def test_a_pasted_sas_token_is_never_shown_or_stored_in_clear(send):
    shown = [
        send(name="az", address=SAS_URL.replace("2999", "2020")),
        send(name="az", address=SAS_URL.replace("rwdl", "rwl")),
        send(name=SAS, address=SAS_URL),
        send(name="az", address=f"AccountName=shop;AccountKey={KEY}"),
    ]
    assert "expired at 2020-01-01" in shown[0]
    assert "lacks these permissions: d." in shown[1]
    assert not Destination.objects.exists()
    shown.append(send(name="az", address=SAS_URL))
    assert "2999-01-01" in shown[-1]
    assert "expired" in send(secret_key=SAS.replace("2999", "2020"))
    assert Destination.objects.get().secrets.sas_token == SAS
    assert "canary" not in str(
        [*shown, *Destination.objects.values(), *AuditEntry.objects.values()]
    )


def test_only_an_admin_adds_a_destination_with_the_machines_identity(send, ann):
    values = {"name": "az", "address": CONTAINER, "machine_identity": True}
    assert "Only an admin" in send(**values)
    assert not Destination.objects.exists()
    set_role(ann, is_admin=True)
    send(**values)
    assert Destination.objects.get().address.machine_identity


def test_only_an_admin_switches_between_a_key_and_the_machines_identity(
    send, ann, client
):
    send(name="az", address=SAS_URL)
    assert "Only an admin" in send(machine_identity=True)
    set_role(ann, is_admin=True)
    send(machine_identity=True)
    assert not Destination.objects.get().secrets.sas_token
    assert AuditEntry.objects.first().new["machine_identity"] is True

    set_role(ann, is_admin=False)
    assert "Only an admin" in send(secret_key=KEY)
    assert client.delete("/api/v1/destinations/az/?confirm=az").status_code == 403
    set_role(ann, is_admin=True)
    assert "Enter a complete account key" in send()
    assert Destination.objects.get().address.machine_identity
    send(secret_key=KEY)
    destination = Destination.objects.get()
    assert (destination.address.machine_identity, destination.secrets.secret_key) == (
        False,
        KEY,
    )


def test_a_switch_to_the_machines_identity_needs_https(send, ann):
    set_role(ann, is_admin=True)
    send(name="az", address=SAS_URL.replace("127.0.0.1", "blob.invalid"))
    assert "needs a server with HTTPS" in send(machine_identity=True)
    assert Destination.objects.get().secrets.sas_token == SAS


def test_a_new_connection_string_does_not_move_the_destination(send):
    send(name="az", address=SAS_URL)
    before = Destination.objects.get().address
    send(
        secret_key=f"BlobEndpoint=http://127.0.0.1:2/devstoreaccount1;AccountKey={KEY}"
    )
    destination = Destination.objects.get()
    assert (destination.address, destination.secrets.secret_key) == (before, KEY)


@pytest.mark.parametrize(
    "words",
    [
        ("change_destination", "az", SAS_URL),
        ("change_destination", "az", "--secret-key-file", SAS),
        ("change_destination", "az", "--secret-key-file", SAS, "--json"),
        ("restore_panel", SAS_URL.replace("2999", "2020"), "--passphrase-file="),
    ],
)
def test_a_commands_error_does_not_repeat_a_token(words, capsys, monkeypatch):
    monkeypatch.setattr("django.db.connections.close_all", lambda: None)
    with pytest.raises(SystemExit):
        load_command_class("clusters", words[0]).run_from_argv(["manage.py", *words])
    shown = "".join(capsys.readouterr())
    assert "-01-01" in shown
    assert "canary" not in shown


def test_a_logged_traceback_has_no_signature():
    record = logging.makeLogRecord({"exc_info": (OSError, OSError(SAS_URL), None)})
    assert EscapingFormatter().format(record).endswith("&sig=[redacted]")


def test_a_folder_is_stored_without_fields_that_earlier_workers_reject(tmp_path):
    call_command("add_destination", "nas", str(tmp_path), "--no-encryption")
    destination = Destination.objects.get()
    assert set(destination.where) == {
        "address",
        "endpoint",
        "region",
        "virtual_host",
        "ca",
    }
    assert "sas_token" not in decrypt_fields(destination.sealed_secrets)


def test_the_command_says_that_it_keeps_an_unusable_destination(
    tmp_path, monkeypatch, capsys
):
    failure = {"code": "place_full", "reason": say("There is no space left.").as_json()}
    monkeypatch.setattr(
        destinations,
        "wait_until",
        lambda *_: Destination.objects.update(looked_at="2026-12-18T14Z", **failure),
    )
    with pytest.raises(SystemExit):
        call_command("add_destination", "nas", str(tmp_path), "--no-encryption")
    assert "To remove it: manage.py remove_destination nas" in capsys.readouterr().err
    assert Destination.objects.exists()


def test_the_form_asks_for_the_account_of_an_unknown_server(admin_client):
    values = {"kind": "azure", "name": "az", "address": "https://blob.invalid/backups"}
    page = admin_client.post(
        "/destinations/new/", values | {"secret_key": KEY, "encrypt": "no"}
    )
    assert list(page.context["form"].errors) == ["account"]
    assert "Enter the storage account of this URL." in page.text
