"""Routes of operations, rollouts and remote commands, and of the API itself."""

# fmt: off
from tests.routes import given

from tests.routes.rows import (  # isort: skip
    OPERATOR, SAMPLE_UUID, UNAUDITED, VIEWER, Token, delete, form, get, patch, post,
    put, section,
)

row = section("operations/<uuid:operation_id>/")
row("", get(VIEWER))
row("cancel/", post(OPERATOR, "operation.cancel", prepare=given.rolling))
row("pause/", post(OPERATOR, "operation.pause", prepare=given.rolling))
row("resume/", post(OPERATOR, "operation.resume", prepare=given.paused))
row("roll-back-member/",
    post(OPERATOR, "operation.roll_back_member", prepare=given.paused),
    was="take-back/")
row("retry/", post(OPERATOR, "operation.retry"))
row("dismiss/", post(OPERATOR, "operation.dismiss"))

row = section("api/v1/operations/<uuid:operation_id>/", token=Token.TARGET)
row("drill/", get(VIEWER))
row("", get(VIEWER))
row("events/", get(VIEWER))
row("cancel/", post(OPERATOR, "operation.cancel", prepare=given.rolling))
row("pause/", post(OPERATOR, "operation.pause", prepare=given.rolling))
row("resume/", post(OPERATOR, "operation.resume", prepare=given.paused))
row("retry/", post(OPERATOR, "operation.retry"))
row("dismiss/", post(OPERATOR, "operation.dismiss"))
row("roll-back-member/",
    post(OPERATOR, "operation.roll_back_member", prepare=given.paused),
    was="take-back/")

row = section()
row("rollouts/", get(VIEWER))
row("rollouts/upgrade/",
    form(OPERATOR, "rollout.upgrade", query="?cluster=a", prepare=given.formed,
        fills_form=False))
row("rollouts/apply/",
    form(OPERATOR, "rollout.apply",
        {"definitions": "clusters: [{name: a, snapshots: {daily: 9}}]"},
        prepare=given.formed, fills_form=False))
row("rollouts/<uuid:rollout_id>/", get(VIEWER),
    post(OPERATOR, "rollout.pause", prepare=given.rollout))
row("operations/", get(VIEWER))
row("operations/dismiss/",
    post(OPERATOR, "operation.dismiss_all", {"newest": str(SAMPLE_UUID)},
        prepare=given.sampled_failure))

row = section("api/v1/", token=Token.FILTERED)
row("apply/",
    post(OPERATOR, "rollout.apply",
        {"clusters": [{"name": "a", "snapshots": {"hours": 5}}]}, prepare=given.formed),
    token=Token.CHECKED)
row("apply/schema/", get(VIEWER))
row("upgrades/",
    post(OPERATOR, "rollout.upgrade", {"clusters": ["a"]}, prepare=given.formed),
    token=Token.CHECKED)
row("rollouts/", get(VIEWER))
row("rollouts/<uuid:rollout_id>/", get(VIEWER),
    post(OPERATOR, "rollout.pause", {"command": "pause"}, prepare=given.rollout),
    token=Token.CHECKED)
row("operations/", get(VIEWER))
# Each command has its own role and audit name: tests/management/test_token_matrix.py
# and test_audit_entries.py.
row("commands/", get(VIEWER), post(VIEWER, UNAUDITED, token=Token.CHECKED))
row("commands/<uuid:run_id>/input/", post(VIEWER, UNAUDITED), token=Token.CHECKED)
row("schema/", get(VIEWER))
row("docs/", get(VIEWER))
# Any unknown path.
row("^", *(call(VIEWER, UNAUDITED) for call in (get, post, put, patch, delete)),
    token=Token.CHECKED)
