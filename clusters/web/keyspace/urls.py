"""URL patterns of the Keys tab's forms. Its other pages are routed with the tabs."""

from django.urls import URLPattern, path

from clusters.web.keyspace import (
    analysis,
    deletion,
    editing,
    key_page,
    permission,
    search,
    transfer,
)


def routes() -> list[URLPattern]:
    return [
        path(f"clusters/<slug:name>/keys/{route}/", view, name=name)
        for route, name, view in (
            ("download", "key_download", key_page.download),
            ("pane", "key_pane", key_page.pane),
            ("search", "key_search", search.search),
            ("analyze", "key_analyze", analysis.start),
            ("import", "key_import", transfer.upload),
            ("import/<slug:file_id>", "key_import_preview", transfer.preview),
            ("copy", "key_copy", transfer.copy),
            ("delete-selected", "key_delete_selected", deletion.delete_selected),
            ("new", "key_new", editing.create),
            ("edit", "key_edit", editing.edit),
            ("delete", "key_delete", deletion.delete_key),
            ("delete-prefix", "key_delete_prefix", deletion.delete_prefix),
            ("writes", "cluster_key_writes", permission.change),
        )
    ]
