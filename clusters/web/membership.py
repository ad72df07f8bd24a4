"""The table of an operation's members on its page."""

from collections.abc import Sequence
from typing import Any

from clusters.queries.operations.membership import (
    MemberProgressRow,
    format_rollback,
    milestone_columns,
)


def membership_table(rows: Sequence[MemberProgressRow]) -> dict[str, Any]:
    """Return the context of `operations/_membership.html`; empty without rows."""
    columns = milestone_columns(rows)
    entries = [
        {
            "member": row,
            "cells": [
                (k, title, row.milestones.get(k)) for k, title in columns.items()
            ],
            "rollback": format_rollback(row),
        }
        for row in rows
    ]
    return {"titles": list(columns.values()), "rows": entries} if rows else {}
