"""Pasted ssh commands and configuration lead where ssh goes, or name what does not."""

import re

import pytest

from clusters.core.errors import SpecError
from clusters.core.hosts.settings import build_settings, change_settings, guess_kind
from clusters.web.hosts.forms import NewHostForm

pytestmark = pytest.mark.quick

CONFIGURATION = """\
Host gateway
    HostName gw
    User j
    Port 23
Host db db.short
    HostName %h1
    Port = 2222
    LocalForward 8000 localhost:8000
    ProxyJump gateway
Host * !other
    User=a
    Port 9
"""


def build(address, **others):
    given = {"address": address, **others}
    return build_settings(guess_kind(given), given)


@pytest.mark.parametrize(
    "text",
    [
        "ssh -J j@gw:23 -p 2222 a@db1",
        "-J j@gw:23 -p 2222 a@db1",
        "$ ssh -Atp2222 -la -Jj@gw:23 db1 sudo ss -l -p",
        "[me@pc ~]$ ssh a@db1 \\\n -p 2222 -p 9 -l b -J ssh://j@gw:23 # it's new",
        "`ssh -oProxyJump=j@gw:23 -o 'User a' -o BatchMode=yes ssh://b@db1:2222`",
        '/usr/bin/ssh -o ProxyCommand="ssh -W %h:%p -p 23 j@gw" -o port=2222 a@db1',
        "HostName db1 ProxyCommand ssh j@gw -p 23 -W %h:%p User a Port 2222",
        "ssh a@db1 \\\n> -p 2222 \\ > -J j@gw:23",
        "ssh a@db1 `\r\n>> -p 2222 ` -J j@gw:23",
        "ssh a@db1 ^\nMore? -p 2222 ^ -J j@gw:23",
        CONFIGURATION,
        CONFIGURATION.replace("\n", " "),
        f"\ufeff# {'long ' * 99}\n{CONFIGURATION}".replace("\n", "\r\n"),
    ],
)
def test_the_user_port_and_jump_host_are_kept(text):
    expected = build("a@db1:2222", jump_host="j@gw:23")
    assert build(text, jump_host="") == build(text, jump_host="j@gw:23") == expected
    form = NewHostForm({"kind": "systemd", "address": text})
    assert form.is_valid()
    assert form["address"].value() == text


@pytest.mark.parametrize(
    "text",
    [
        *("ssh -p 23 j@gw", "-J j@gw:23", "ProxyJump j@gw:23", '"j@gw:23"'),
        *("Host gw\nUser j\nPort 23", "ProxyCommand ssh -W %h:%p j@gw -p23"),
    ],
)
def test_the_jump_host_may_be_pasted(text):
    assert build("db1", jump_host=text).jump_host == "ssh://j@gw:23"


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("ssh -J a,b db1", "more than one jump host"),
        ("ssh -J a -J b db1", "more than one jump host"),
        ("Host a\nProxyJump b\nHost b\nProxyJump c", "more than one jump host"),
        ("ssh -t gw 'ssh db1'", "--jump-host"),
        ("ssh -t gw sudo -u x ssh db1", "second machine"),
        ("ssh db1 > log -p 2222", "“>”"),
        ("ssh -F other db1", "“-F”"),
        ("ssh -P 2222 db1", "“-P”"),
        ("ssh db1 2222", "“2222”"),
        ("ssh db1 \u2013p 2222", "“\u2013p”"),
        ("ssh db1 -p", "-p needs"),
        ("ssh db1 -p $PORT", "port must be"),
        ("ssh -p 22", "no host"),
        ("ssh 'db1", "not closed"),
        ("ssh -o 'ProxyCommand=nc -x proxy %h %p' db1", "“ProxyCommand”"),
        ("Host a\nProt 2222", "“Prot”"),
        ("Host a\nInclude more", "“Include”"),
        ("Host a\nHost b", "several hosts: a, b"),
        ("Host a # old Port 2222", "comments"),
        ("ssh db1 " + "x" * 4000, "At most"),
    ],
)
def test_a_refusal_names_its_cause(text, cause):
    for fields in ({"address": text}, {"address": "db1", "jump_host": text}):
        with pytest.raises(SpecError, match=re.escape(cause)):
            build(**fields)


def test_neither_a_second_jump_host_nor_a_key_is_dropped():
    with pytest.raises(SpecError, match="another jump host"):
        build("ssh -J a db1", jump_host="b")
    with pytest.raises(SpecError, match="more than one"):
        build("db1", jump_host="ssh -J a b")
    with pytest.raises(SpecError, match=r"my key.*--private-key-file"):
        build('Host db1\nIdentityFile "my key"')
    with pytest.raises(SpecError, match=r"my key\.pem.*--private-key-file"):
        build(r"ssh -i my\ key.pem a@db1")


def test_a_stored_jump_host_changes_only_if_the_command_mentions_one():
    stored = build("ssh -J a db1")
    for flags, jump in {
        "": "ssh://root@a",
        "-J b": "ssh://root@b",
        "-J none": "",
    }.items():
        assert (
            change_settings(stored, {"address": f"ssh {flags} ::1"}).jump_host == jump
        )


@pytest.mark.parametrize(
    "text",
    ["sshpass -p hunter2 ssh db1", "ssh a:hunter2@db1", "ssh -J a:hunter2@gw db1"],
)
def test_a_password_is_not_repeated(text):
    with pytest.raises(SpecError, match="password") as error:
        build(text)
    assert "hunter2" not in str(error.value)
    assert not NewHostForm({"address": text})["address"].value()
