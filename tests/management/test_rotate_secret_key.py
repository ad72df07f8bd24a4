"""`rotate-secret-key` re-encrypts every secret, and loses none if it is interrupted."""

import fcntl

import pytest
from django.utils import timezone

from clusters.actions import secret_key
from clusters.models import CertificateAuthority, Cluster, Destination, Installation
from clusters.models.secrets.encryption import encrypt_fields
from clusters.models.secrets.reencryption import encrypted_columns
from clusters.models.tls.authorities import create_authority, signing_pair
from etcdpanel.home import read_lines
from tests.support import builders
from tests.support.environment.failing_disk import failing_stat


@pytest.fixture
def home(settings, tmp_path):
    """A home that holds the secret key."""
    settings.PANEL_SECRET_KEY_FILE = tmp_path / "secret_key"
    settings.PANEL_PREVIOUS_KEYS_FILE = tmp_path / "secret_key.previous"
    settings.PANEL_LOCK_FILE = tmp_path / "run" / "lock"
    settings.PANEL_SECRET_KEY_FILE.write_text(settings.SECRET_KEY)
    return tmp_path


@pytest.fixture
def secrets(db):
    cluster = Cluster.objects.create(name="shop", size=1)
    create_authority(cluster, 1)
    return read_secrets()


def read_secrets():
    authority = CertificateAuthority.objects.get()
    return Installation.ssh_private_key(), signing_pair(authority, "peer").key


def restart(settings, *, with_previous=True):
    settings.SECRET_KEY = settings.PANEL_SECRET_KEY_FILE.read_text()
    previous = read_lines(settings.PANEL_PREVIOUS_KEYS_FILE)
    settings.PANEL_PREVIOUS_KEYS = previous if with_previous else []


def test_the_new_key_alone_decrypts_everything(manage, settings, home, secrets):
    old = settings.SECRET_KEY
    done = manage("rotate_secret_key", "--json")
    assert done.json() == {"reencrypted": 2, "unchanged": 0, "unreadable": []}
    restart(settings, with_previous=False)
    assert old != settings.SECRET_KEY
    assert read_secrets() == secrets
    modes = {file.stat().st_mode & 0o777 for file in home.glob("secret_key*")}
    assert modes == {0o600}


def test_an_interruption_loses_nothing(manage, settings, home, secrets, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    with monkeypatch.context() as patch:
        patch.setattr(secret_key, "reencrypt_all", interrupt)
        assert manage("rotate_secret_key").code == 130
    restart(settings)
    assert read_secrets() == secrets
    assert manage("rotate_secret_key").code == 0
    restart(settings, with_previous=False)
    assert read_secrets() == secrets


def test_previous_keys_that_cannot_be_examined_are_kept(
    manage, settings, home, secrets
):
    settings.PANEL_PREVIOUS_KEYS_FILE.write_text("an earlier key\n")
    with failing_stat(settings.PANEL_PREVIOUS_KEYS_FILE.name):
        assert "Input/output error" in manage("rotate_secret_key").err
    assert settings.PANEL_PREVIOUS_KEYS_FILE.read_text() == "an earlier key\n"


def test_a_running_panel_keeps_its_key(manage, settings, home, secrets):
    settings.PANEL_LOCK_FILE.parent.mkdir()
    with settings.PANEL_LOCK_FILE.open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        refused = manage("rotate_secret_key", "--json")
    assert (refused.code, refused.json()["code"]) == (3, "panel_running")
    assert settings.PANEL_SECRET_KEY_FILE.read_text() == settings.SECRET_KEY


def test_a_key_from_the_environment_is_replaced_by_the_user(manage, settings, secrets):
    settings.PANEL_SECRET_KEY_FILE = None
    refused = manage("rotate_secret_key", "--json")
    assert refused.json()["code"] == "secret_key_not_replaced"

    settings.SECRET_KEY_FALLBACKS = [settings.SECRET_KEY]
    settings.SECRET_KEY = "new" * 20
    assert manage("rotate_secret_key", "--json").json()["reencrypted"] == 2
    assert manage("rotate_secret_key", "--json").json()["unchanged"] == 2
    settings.SECRET_KEY_FALLBACKS = []
    assert read_secrets() == secrets


def test_a_secret_of_a_lost_key_is_reported_and_kept(manage, settings, home, secrets):
    key, settings.SECRET_KEY = settings.SECRET_KEY, "lost" * 20
    lost = encrypt_fields({"user": "root"})
    settings.SECRET_KEY = key
    Cluster.objects.update(sealed_login=lost)
    done = manage("rotate_secret_key")
    assert done.code == 1
    assert "cluster shop" in done.err
    assert Cluster.objects.get().sealed_login == lost
    restart(settings, with_previous=False)
    assert read_secrets() == secrets


def test_the_secrets_of_every_subject_are_found():
    assert {model.__name__ for model, _ in encrypted_columns()} >= {
        *("CertificateAuthority", "Cluster", "Host", "Installation"),
        *("KeptKey", "MemberCertificate", "Place", "Store"),
    }


def test_unreadable_tls_keys_are_named_by_their_cluster(manage, home):
    cluster = builders.cluster_row("shop")
    create_authority(cluster, 1)
    cluster.authorities.update(encrypted_keys="unreadable")
    Destination.objects.create(name="nas", where={}).key_copies.create(
        cluster_uuid=cluster.pk, encrypted_keys="unreadable", saved_at=timezone.now()
    )
    assert sorted(manage("rotate_secret_key", "--json").json()["unreadable"]) == [
        "certificate authority shop #1",
        "key copy shop (nas)",
    ]
