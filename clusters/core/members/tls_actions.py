"""The declarations of the actions that enable TLS and rotate the CAs."""

from dataclasses import fields

from clusters.core.members.declaration import Argument, ClusterAction, PageText
from clusters.core.provisioning.fields import CA_FIELDS, FieldKind
from clusters.core.text import say
from clusters.core.tls.stages import Stage

_FINISH = Argument(
    name="finish",
    kind=FieldKind.FLAG,
    label=say("Run the second stage"),
    help=say("Run the second stage, once all clients have switched."),
)
_UNDO = Argument(
    name="undo",
    kind=FieldKind.FLAG,
    label=say("Undo the first stage"),
    help=say("Undo the first stage."),
)
_SUPPLIED_CA = tuple(
    Argument(**{each.name: getattr(row, each.name) for each in fields(row)})
    for row in CA_FIELDS.values()
)

TLS_ACTIONS = (
    ClusterAction(
        command="enable_tls",
        kind=Stage.ENABLE_TLS,
        kinds_by_flag={"finish": Stage.FINISH_TLS, "undo": Stage.UNDO_TLS},
        path="enable-tls/",
        url_name="cluster_enable_tls",
        body_name="EnableTlsBody",
        may_need_confirm=True,
        label=say("Enable TLS…"),
        summary=say("Enable TLS on a running cluster, in two stages."),
        details=say(
            "After the first stage, members serve http and https. The second closes "
            "http."
        ),
        examples=("shop --wait", "shop --finish --accept closes_http --wait"),
        arguments=(_FINISH, _UNDO, *_SUPPLIED_CA),
        page=PageText(
            title=say("Enable TLS on {name}"),
            description=say(
                "Stage 1 of 2. Members restart one at a time and then serve both http "
                "and https."
            ),
            button=say("Serve http and https"),
            icon="key",
        ),
        pages_by_flag={
            "finish": PageText(
                title=say("Finish enabling TLS on {name}?"),
                description=say(
                    "Stage 2 of 2. Members restart one at a time and then require TLS "
                    "from clients and from each other."
                ),
                button=say("Require TLS"),
                icon="key",
            ),
            "undo": PageText(
                title=say("Undo enabling TLS on {name}?"),
                description=say(
                    "Members restart one at a time and then serve only http. The CAs "
                    "are deleted."
                ),
                button=say("Serve only http"),
                icon="again",
            ),
        },
    ),
    ClusterAction(
        command="rotate_ca",
        kind=Stage.ROTATE_CA,
        kinds_by_flag={
            "finish": Stage.FINISH_ROTATION,
            "undo": Stage.UNDO_ROTATION,
            "at_once": Stage.REPLACE_CA,
        },
        path="rotate-ca/",
        url_name="cluster_rotate_ca",
        body_name="RotateCaBody",
        may_need_confirm=True,
        label=say("Rotate the CAs…"),
        summary=say("Rotate the CAs of a cluster, in two stages."),
        details=say(
            "After the first stage, members trust the old and the new CAs. The second "
            "deletes the old ones."
        ),
        examples=(
            "shop --wait",
            "shop --ca-certificate ca.pem --ca-key ca.key",
            "shop --finish --dry-run",
        ),
        arguments=(
            _FINISH,
            _UNDO,
            Argument(
                name="at_once",
                kind=FieldKind.FLAG,
                label=say("Replace the CAs at once"),
                help=say(
                    "Replace expired, lost or compromised CAs in one stage. All "
                    "members restart together."
                ),
            ),
            *_SUPPLIED_CA,
        ),
        page=PageText(
            title=say("Rotate the CAs of {name}"),
            description=say(
                "Stage 1 of 2. Members restart one at a time and then trust both the "
                "old and the new CAs."
            ),
            button=say("Trust the new CAs"),
            icon="key",
        ),
        pages_by_flag={
            "finish": PageText(
                title=say("Finish rotating the CAs of {name}?"),
                description=say(
                    "Stage 2 of 2. Members get certificates of the new CAs, restart "
                    "one at a time, and then refuse the old ones."
                ),
                button=say("Drop the old CAs"),
                icon="key",
            ),
            "undo": PageText(
                title=say("Undo rotating the CAs of {name}?"),
                description=say(
                    "Members restart one at a time and then trust only the old CAs."
                ),
                button=say("Drop the new CAs"),
                icon="again",
            ),
            "at_once": PageText(
                title=say("Replace the CAs of {name} at once?"),
                description=say(
                    "Replace expired, lost or compromised CAs in one stage. All "
                    "members restart together."
                ),
                button=say("Replace the CAs"),
                icon="key",
            ),
        },
    ),
)
