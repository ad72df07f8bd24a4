"""The static files URL serves neither listings nor files outside its folder."""

import pytest
from django.test import Client


@pytest.fixture
def client(db, settings, tmp_path):
    settings.STATIC_ROOT = tmp_path / "static"
    (settings.STATIC_ROOT / "css").mkdir(parents=True)
    (settings.STATIC_ROOT / "css/base.css").write_text("a {}")
    (tmp_path / "secret_key").write_text("planted")
    return Client()


def test_only_existing_files_of_the_folder_are_served(client):
    assert client.get("/static/css/base.css").status_code == 200
    for path in ("", "css/", "../secret_key", "%2e%2e/secret_key", "../.git/HEAD"):
        assert client.get(f"/static/{path}").status_code == 404, path
