import socket

from etcdpanel.home import Home
from etcdpanel.up import broker
from tests.ports import free_port


def test_the_port_of_last_time_is_taken_again_when_it_is_free(tmp_path):
    kept = tmp_path / "port"
    kept.write_text(str(last := free_port()))

    assert broker.choose_port(kept) == last


def test_without_a_last_time_it_is_none_that_systems_lend(tmp_path):
    kept = tmp_path / "port"

    first = broker.choose_port(kept)

    assert first < 32768
    assert kept.read_text() == str(first)


def test_a_port_that_a_stranger_took_meanwhile_is_given_up(tmp_path):
    kept = tmp_path / "port"
    kept.write_text(str(first := free_port()))

    with socket.create_server(("127.0.0.1", first)):
        assert broker.choose_port(kept) != first


def test_a_file_that_it_cannot_read_is_moved_away_not_deleted(tmp_path):
    home = Home(tmp_path)
    folder = home.broker / "appendonlydir"
    folder.mkdir(parents=True)
    (folder / "appendonly.aof").write_text("nonsense")

    away = broker.quarantine_data(home)

    assert not folder.exists()
    assert (away / "appendonly.aof").read_text() == "nonsense"


def test_nothing_is_moved_when_there_is_nothing(tmp_path):
    assert broker.quarantine_data(Home(tmp_path)) is None


def test_who_has_no_broker_yet_rings_where_nobody_listens(tmp_path):
    assert Home(tmp_path).embedded_broker_url() == "redis://127.0.0.1:1/0"
