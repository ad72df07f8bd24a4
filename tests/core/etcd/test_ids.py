import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.etcd.ids import as_hex, cluster_id, member_id

pytestmark = pytest.mark.quick

# Seen with real containers of etcd 3.4.23, 3.5.36, 3.6.17 and 3.7.4.
TUTORIAL = {
    "http://etcd1:2380": "ade526d28b1f92f7",
    "http://etcd2:2380": "d282ac2ce600c1ce",
    "http://etcd3:2380": "bd388e7810915853",
}
url = st.integers(min_value=1, max_value=65535).map("http://etcd:{}".format)
urls = st.lists(url, min_size=1, max_size=5)
identities = st.lists(
    st.integers(min_value=0, max_value=2**64 - 1), min_size=1, max_size=7, unique=True
)


@pytest.mark.parametrize(("url", "identity"), TUTORIAL.items())
def test_member_ids_match_real_etcd(url, identity):
    assert as_hex(member_id([url], "etcd-cluster")) == identity


def test_cluster_id_matches_real_etcd():
    members = [member_id([url], "etcd-cluster") for url in TUTORIAL]
    assert as_hex(cluster_id(members)) == "8f2a2ec5c0087dcb"


@given(urls=urls, data=st.data(), token=st.text(max_size=20))
def test_the_order_of_peer_urls_makes_no_difference(urls, data, token):
    other = data.draw(st.permutations(urls))
    assert member_id(urls, token) == member_id(other, token)


@given(members=identities, data=st.data())
def test_the_order_of_members_makes_no_difference(members, data):
    assert cluster_id(members) == cluster_id(data.draw(st.permutations(members)))


@given(url=url)
def test_token_changes_the_member_id(url):
    assert member_id([url], "a") != member_id([url], "b")


@given(members=identities, one_more=st.integers(min_value=0, max_value=2**64 - 1))
def test_extra_member_changes_the_cluster_id(members, one_more):
    if one_more not in members:
        assert cluster_id(members) != cluster_id([*members, one_more])


@given(identity=st.integers(min_value=0, max_value=2**64 - 1))
def test_ids_are_formatted_like_etcdctl(identity):
    written = as_hex(identity)
    assert int(written, 16) == identity
    assert written == written.lower()
    assert written == "0" or not written.startswith("0")
