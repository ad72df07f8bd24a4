"""Everything that a busy panel has stored, and the URL parameters that name it."""

from dataclasses import replace

from allauth.mfa.totp.internal.auth import TOTP, generate_totp_secret
from allauth.socialaccount.models import SocialAccount
from django.contrib.auth.models import Group, User
from django.utils import timezone

from clusters import actions
from clusters.actions.accounts.users import password_link
from clusters.actions.keyspace import staging
from clusters.core.preflight import PreflightLevel, PreflightResult
from clusters.models import (
    AlertRuleOverride,
    ApiToken,
    AuthEvent,
    Cluster,
    HandedOverCluster,
    Host,
    Observation,
    PreflightCheck,
    Restriction,
)
from tests.support import builders
from tests.support.alerts.stored_alerts import store_alert, store_silence
from tests.support.alerts.stored_channels import (
    CLOSED_URL,
    store_channel,
    store_failing_channel,
)
from tests.web import discovery_builders
from tests.web.pages.rows import backups, clusters, operations
from tests.web.pages.rows.clusters import NO_ENGINE, TRY_AGAIN

PASSWORD = "a long enough one"


def store_admin():
    return User.objects.create_superuser("root", password=PASSWORD)


def store_rows(world):
    """Store the rows, and return the values that the paths of visits refer to."""
    actor = builders.make_actor(User.objects.get(username="root"))
    clusters.store_hosts()
    HandedOverCluster.objects.create(
        host=Host.objects.get(name="rack-1"), name="gone-9", installation="1", epoch=1
    )
    serial = clusters.store_clusters()
    snapshots = backups.store_backups()
    shop = Cluster.objects.get(name="shop-eu")
    AuthEvent.objects.create(
        cluster=shop, text=TRY_AGAIN.as_json(), actor_name="root", via="form"
    )
    with staging.receive_keys(actor, "shop-eu") as incoming:
        file_id = incoming.stage([b"/app/changed.json: ''\n/app/missing.json: ''"])
    lines = [
        PreflightResult(
            code="c", level=level, text=NO_ENGINE, advice=TRY_AGAIN
        ).as_json()
        for level in PreflightLevel
    ]
    done, rollouts = operations.run_operations(world), operations.store_rollouts()
    return {
        "serial": serial,
        **snapshots,
        "file_id": file_id,
        "check_id": PreflightCheck.objects.create(
            spec={}, state="done", lines=lines
        ).pk,
        "operations": done,
        "operation_id": done["created"].pk,
        "rollouts": rollouts,
        "rollout_id": rollouts[0].pk,
        **_store_accounts(actor),
        **_store_alerts(actor, shop),
        **_store_discovery(),
    }


def _store_accounts(actor):
    Group.objects.create(name="team-1")
    Restriction.objects.create(user=User.objects.create_user("viewer-1"))
    user = User.objects.create_user("operator-1", password=PASSWORD)
    secret = generate_totp_secret()
    TOTP.activate(user, secret)
    actions.create_token("root", "deploy-1")
    actions.create_token("operator-1", "ci-1", clusters=["shop-eu"])
    _store_descendants(actor)
    SocialAccount.objects.create(
        user=User.objects.create_user("sso-1"),
        provider="https://id.example.com",
        uid="1",
        extra_data={"groups": ["team-1"]},
    )
    invited = User.objects.create_user("invited-1")
    uidb64, token = password_link(actor, invited.pk)
    return {
        "user_id": user.pk,
        "id": user.pk,
        "totp_secret": secret,
        "key": ApiToken.objects.get(user=actor.user).token_key,
        "uidb64": uidb64,
        "token": token,
    }


def _store_descendants(actor):
    """Let the admin's token make a link and a token, which a successor replaces."""
    script = replace(actor, token=ApiToken.objects.get(name="deploy-1"))
    password_link(script, User.objects.get(username="viewer-1").pk)
    actions.new_api_token(script, "old-1", username="operator-1")
    old = ApiToken.objects.get(name="old-1")
    script = replace(actor, user=old.user, token=old)
    successor = actions.new_api_token(script, "new-1")
    actions.revoke_api_token(script, old.token_key, keep=[successor])


def _store_alerts(actor, shop):
    texts = {"next_step": TRY_AGAIN.as_json()}
    for rule, cluster, state, columns in (
        ("no_quorum", "no-quorum", "firing", {}),
        ("member_down", "no-quorum", "firing", {"is_suppressed": True}),
        ("writes_refused", "full-1", "firing", {"key": "full-1/no_space"}),
        ("member_down", "degraded-1", "pending", {}),
        ("slow_disk", "shop-eu", "firing", {"is_silenced": True}),
        ("certificate_expiring", "shop-eu", "firing", {}),
        ("certificate_expiring", "k8s", "firing", {}),
        ("member_down", "shop-eu", "resolved", {"notified_at": timezone.now()}),
    ):
        alert = store_alert(rule, cluster, state, **texts, **columns)
        alert.cause = NO_ENGINE.as_json()
        alert.save()
    AlertRuleOverride.objects.create(rule="slow_disk", is_enabled=False)
    store_silence(starts=-5, ends=-4)
    store_silence(starts=2, ends=3, rule="slow_disk")
    store_channel("chat-1")
    actions.set_heartbeat(actor, CLOSED_URL)
    return {
        "silence_id": store_silence(cluster=shop).pk,
        "channel_id": store_failing_channel().pk,
    }


def _store_discovery():
    store = discovery_builders.managed("store-v2")
    discovery_builders.external("store-v3")
    down = discovery_builders.external("store-down", usable=None)
    texts = {"reason": NO_ENGINE.as_json(), "cure": TRY_AGAIN.as_json()}
    Observation.keep("unusable", {"code": "store_unreachable", **texts}, store=down)
    for state in ("fresh", "in_use", "burnt"):
        token = discovery_builders.token(store, state, "etcd1")
    return {"token_id": token.pk}
