"""show-cluster and list-clusters with an external cluster."""

from tests.engine.external.surveys import answers_of, check_with


def test_show_names_the_endpoints_and_what_is_unknown(manage):
    check_with("k8s", answers_of(), user="backup", password="planted")
    out = manage("show_cluster", "k8s").out
    assert "k8s: healthy. The cluster has a quorum." in out
    assert "Endpoints: http://127.0.0.1:9" in out
    assert "quota unknown" in out
    assert "--user=backup member list" in out
    assert "planted" not in out + manage("show_cluster", "k8s", "--json").out


def test_list_marks_the_cluster_and_counts_only_the_members_seen(manage):
    check_with("k8s", answers_of())
    row = manage("list_clusters", "--check").out.splitlines()[1]
    assert row.split() == ["k8s", "healthy", "1+/7", "external"]
