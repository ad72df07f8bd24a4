"""What the import form says when Docker cannot be used."""

from tests.support import builders
from tests.web.compose.test_import import compose


def preview(visitor, host):
    asked = {"name": "orders", "host": host, "discovery": "keep", "compose": compose()}
    return visitor.post("/clusters/import/preview/", asked)


def test_one_notice_says_that_only_docker_keeps_the_member_ids(visitor, docker):
    builders.host_row("local", "process")
    page = preview(visitor, "local")
    (note,) = page.root.id("member-ids").all("p")
    assert "etcd1, etcd2, etcd3" in note.text
    assert "On a Docker host, they keep their IDs." in note.text
    assert page.text.count("other IDs") == 1
    assert "other IDs" not in preview(visitor, "docker").text


def test_an_unusable_host_comes_with_its_advice(visitor):
    host = builders.host_row("docker", "docker")
    host.observation.facts |= {
        "usable": False,
        "reason": {"text": "No socket.", "params": {}},
        "cure": {"text": "Start Docker.", "params": {}},
    }
    host.observation.status = "unusable"
    host.observation.save()
    notes = visitor.get("/clusters/import/").root.id("unusable-hosts")
    assert "No socket. Start Docker." in notes.text
