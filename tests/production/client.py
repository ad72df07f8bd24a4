"""Clients of a panel behind nginx with TLS."""

import re
from pathlib import Path
from typing import Any

import requests

from tests.scenarios.panels import RESPONSE_SECONDS, PanelClient
from tests.up.panels import until
from tests.up.remote_client import RemoteClient


class ProxiedPanel(PanelClient):
    """The REST client, which verifies the proxy's certificate."""

    def __init__(self, url: str, ca_file: Path, token: str) -> None:
        self.url, self.ca_file, self.token = url, ca_file, token
        until(self.has_checked_hosts)

    def session(self) -> requests.Session:
        session = requests.Session()
        session.trust_env, session.verify = False, str(self.ca_file)
        return session

    def request(self, method: str, path: str, **options: Any) -> requests.Response:
        """Send one request, without a login unless `options` have one."""
        with self.session() as session:
            return session.request(
                method, self.url + path, timeout=RESPONSE_SECONDS, **options
            )

    @property
    def authorization(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}"}

    def _send(self, method: str, path: str, body: Any) -> tuple[int, Any]:
        reply = self.request(
            method, f"/api/v1{path}", json=body, headers=self.authorization
        )
        is_json = "json" in reply.headers.get("Content-Type", "")
        return reply.status_code, reply.json() if is_json else reply.text

    def submit(self, path: str, body: Any) -> str:
        """Return the new operation, once the panel accepts the request.

        It refuses a change until a health check has seen the result of the last one.
        """
        _, answer = until(
            lambda: self.ask("POST", path, body),
            holds=lambda reply: reply[0] == 202,
            max_interval=1.0,
        )
        return answer["operation"]

    def assert_drill_passes(self, cluster: str, folder: str) -> None:
        """Copy the cluster's backups to a folder of the workers, and recover them."""
        body = {"name": "nas", "address": folder, "passphrase": "a long passphrase"}
        assert self.ask("POST", "/destinations/", body)[0] == 201
        until(
            lambda: self.get("/destinations/nas/"),
            holds=lambda found: found["usable"] and not found["waiting"],
        )
        self.succeeded(drill := self.submit(f"/clusters/{cluster}/drill/", {}))
        assert self.get(f"/operations/{drill}/drill/")["compared_with"] == "cluster"
        assert self.ask("DELETE", "/destinations/nas/?confirm=nas")[0] == 204

    def command_line(self, folder: Path) -> RemoteClient:
        return RemoteClient(
            folder,
            ETCDPANEL_URL=self.url,
            ETCDPANEL_TOKEN=self.token,
            ETCDPANEL_CA_FILE=str(self.ca_file),
        )

    def assert_admin_can_log_in(self, password: str) -> None:
        """Submit the login form, and load the next page, its files and the manual."""
        login = f"{self.url}/accounts/login/"
        with self.session() as session:
            form = session.get(login, timeout=RESPONSE_SECONDS).text
            token = re.search(r'name="csrfmiddlewaretoken" value="(\w+)"', form)[1]
            fields = {"username": "admin", "password": password}
            page = session.post(
                login,
                {**fields, "csrfmiddlewaretoken": token},
                headers={"Origin": self.url},
                timeout=RESPONSE_SECONDS,
            )
            help_url = f"{self.url}/help/"
            found = session.get(f"{help_url}?q=database+full", timeout=RESPONSE_SECONDS)
            picture = f"{help_url}images/keys-dark.png"
            assert session.get(picture, timeout=RESPONSE_SECONDS).content[1:4] == b"PNG"
        assert "/help/guides/operating/#a-full-database" in found.text
        assert (page.status_code, page.url) == (200, f"{self.url}/")
        files = re.findall(r'"(/static/[^"]+)"', page.text)
        assert {self.request("GET", file).status_code for file in files} == {200}
