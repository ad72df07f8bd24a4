"""API views for the keys of a cluster."""

from django.urls import URLPattern, path

from clusters.api.views.keyspace import (
    listing,
    permission,
    transfer,
    undo,
    values,
    watch,
)


def routes() -> list[URLPattern]:
    return [
        path(f"clusters/<str:name>/keys/{rest}", view.as_view(), name=name)
        for rest, name, view in (
            ("", "keys", listing.Keys),
            ("count/", "key_count", listing.KeyCount),
            ("deletes/", "key_deletes", undo.Deletes),
            ("undo-delete/", "undo_delete", undo.UndoDelete),
            ("search/", "key_search", listing.Search),
            ("export/", "key_export", transfer.Export),
            ("import/", "key_import", transfer.Import),
            ("copy/", "key_copy", transfer.Copy),
            ("leases/", "key_leases", listing.KeyLeases),
            ("space/", "key_space", listing.KeySpace),
            ("value/", "key_value", values.Value),
            ("history/", "key_history", values.History),
            ("diff/", "key_diff", values.Diff),
            ("watch/", "key_watch", watch.Watch),
            ("writes/", "key_writes", permission.KeyWrites),
        )
    ]
