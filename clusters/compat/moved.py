"""Classes that earlier releases had in another module or under another name."""

# Old import path: current import path. `tests/promises` has the released paths.
MOVED_CLASSES = {
    "clusters.queries.restoring.EarlierView": "clusters.queries.undo.EarlierView",
}
