"""What the tour of the pages is allowed to miss, by reason."""

# Variables that a template prints or passes on although they may be missing.
SPARSE_MAPPINGS = ("notes", "errors", "entered", "GET")  # by field of a form
OPTIONAL_VARIABLES = {
    "an argument that only some callers of a partial pass": (
        "alerts/_text_field.html: maxlength",
        "clusters/_connection_examples.html: id_prefix",
        "clusters/_copyable.html: id_prefix",
        "clusters/_example.html: id_prefix",
        "clusters/_notes.html: proposal.warnings",
        "hosts/_problems.html: host.warnings",
        "keys/_row.html: entry.name",
        "stores/_usable.html: size",
    ),
    "set only after the form was sent": (
        "destinations/remove.html: wrong",
        "keys/_matches.html: failure.do",
        "keys/_matches.html: failure.what",
        "keys/_search_form.html: text",
        "snapshots/_form_errors.html: others",
    ),
    "the template also serves a page without it": (
        "base.html: messages",
        "channels/form.html: channel.redacted_url",
        "clusters/_switcher.html: tab.key",
        "external/disconnect.html: notes",
        "hosts/_placement_fields.html: form.host.detected_address",
        "keys/base.html: failure.do",
    ),
    "an empty line that the script copies and fills in": (
        "operations/_log.html: blank_line",
        *(
            f"operations/_line.html: line.{name}"
            for name in ("at", "level", "message", "number")
        ),
    ),
}

# Loops whose body never runs.
EMPTY_LOOPS = {
    "no list of rows, but the messages for one kind of refused input": (
        "clusters/_form_errors.html: differences",
        "clusters/_form_errors.html: proposal.form.non_field_errors",
        "clusters/_plan.html: proposal.form.non_field_errors",
        "clusters/credentials.html: warnings",
        "external/_notes.html: field.notes",
        "external/connection_form.html: general_errors",
        "hosts/_refused.html: form.warnings",
        "snapshots/_form_errors.html: others",
        "snapshots/_problems.html: blocks",
    ),
    "hidden fields that keep the choices of a refused form": (
        "hosts/_drain_plan.html: accepted",
    ),
}

# Templates that no page renders.
UNRENDERED_TEMPLATES = {}
