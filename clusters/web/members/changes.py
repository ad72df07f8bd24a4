"""The generic page for every declared cluster action: form, plan and confirmation.

Besides member changes, this includes options, upgrades and database maintenance.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any
from uuid import uuid4

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.urls import URLPattern, path
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods

from clusters import queries
from clusters.actions.members.declared import ActionCall, ActionPlan
from clusters.core.errors import ConflictError, IdempotencyError, Problem, SpecError
from clusters.core.etcd.topology import SIZES
from clusters.core.keys import extract_certificates
from clusters.core.members.cluster_actions import OLDER_PATCH_PAGE
from clusters.core.members.declaration import Argument, ClusterAction, PageText
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.plan import StepKind
from clusters.core.provisioning.fields import FieldKind
from clusters.core.reconfiguration.upgrades import is_older_patch
from clusters.core.text import Text, say
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries import MemberChange, Replacement
from clusters.queries.members.moves import OPERATION_RUNNING
from clusters.queries.members.space import with_recommended_options
from clusters.queries.texts import translate
from clusters.web.members.bind_form import BindForm
from clusters.web.option_forms import OptionsForm, SelectedOptionsForm
from clusters.web.parameters import clean_text, parse_number, text_param
from clusters.web.refusals import warnings_context
from clusters.web.responses import (
    CONFLICT,
    INVALID,
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    is_partial_request,
)

_MAX_CODES = 9
# Longer than any valid value, so that truncation cannot make an input valid.
_MAX_INPUT = 1000


@dataclass(frozen=True, kw_only=True, slots=True)
class ActionField:
    """An argument with its submitted value, as the templates render it."""

    name: str
    label: str
    help: str
    value: Any
    is_flag: bool
    is_offered: bool
    is_pem: bool


def action_routes(actions: Iterable[ClusterAction]) -> list[URLPattern]:
    return [
        path(
            f"clusters/<slug:name>/{action.path}",
            action_page,
            {"action": action},
            name=action.url_name,
        )
        for action in actions
    ]


@sensitive_post_parameters("ca_certificate", "ca_key")
@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def action_page(
    request: HttpRequest, name: str, action: ClusterAction, member: str = ""
) -> HttpResponse:
    """Show the plan of an action, or submit the action when it is confirmed."""
    require_permitted(name, action.kind)
    data = request.POST if request.method == "POST" else request.GET
    values = {
        each.name: _value(request.POST if each.is_pem else data, each)
        for each in action.arguments
    }
    if values.get("size") == 0 and request.method != "POST":
        now = queries.cluster_row(name).size
        values["size"] = next((each for each in SIZES if each > now), SIZES[-2])
    call = ActionCall(action=action, cluster=name, member=member, values=values)
    is_preview = request.method != "POST" or data.get("intent") == "plan"
    if not is_preview:
        call.authorize(get_actor(request))
    options = None
    if action.kind == OperationKind.BIND:
        address = BindForm.read(name, request).bind_address
        call = replace(call, values={"bind_address": address})
    if action.edits_settings:
        current = queries.cluster_options(name), queries.container_settings(name)
        options = OptionsForm(data, *current)
        call = replace(
            call, options=options.changes, container=options.container_changes
        )
    elif action.option_names:
        proposed = with_recommended_options(name, call.change_request()).options
        options = SelectedOptionsForm(
            data, queries.cluster_options(name), action.option_names, proposed
        )
        call = replace(call, options={} if values["keep_options"] else options.changes)
    if is_preview:
        return _render_change(request, call, options)
    return _submit(request, call, options)


def _value(data: QueryDict, argument: Argument) -> Any:
    """Return the JSON value of a form field. The action validates it."""
    if argument.is_pem:
        return data.get(argument.dest, "")[: argument.max_length]
    match argument.kind:
        case FieldKind.FLAG:
            return (data.get(argument.dest) == "on") != argument.is_negated
        case FieldKind.NUMBER:
            return parse_number(data.get(argument.dest, "")) or argument.default
        case FieldKind.TEXTS:
            texts = (
                clean_text(each, _MAX_INPUT) for each in data.getlist(argument.dest)
            )
            return tuple(filter(None, texts))
        case _:
            return text_param(data, argument.dest, _MAX_INPUT) or argument.default


def _submit(
    request: HttpRequest, call: ActionCall, options: OptionsForm | None
) -> HttpResponse:
    show = partial(_render_change, request, call, options)
    if options and options.edit.conflicts:
        return show(status=CONFLICT)
    if options and not options.is_valid():
        return show(status=INVALID)
    try:
        operation = call.submit(
            get_actor(request, key=text_param(request.POST, "key")),
            accept=request.POST.getlist("accept")[:_MAX_CODES],
            # On the page of a removal, pressing the button confirms the member.
            confirm=text_param(request.POST, "confirm") or call.member,
            generation=parse_number(request.POST.get("generation", "")) or None,
            previewed=text_param(request.POST, "previewed"),
        )
    except SpecError:
        return show(status=INVALID)
    except (ConflictError, IdempotencyError) as error:
        return show(conflict=error_context(error), status=error_status(error))
    return redirect("operation", operation_id=operation.pk)


def _unattached_problems(
    preview: ActionPlan, options: OptionsForm
) -> tuple[Problem, ...]:
    """Attach errors to their option fields, and return the warnings and the rest.

    A form that was not submitted yet has no problems.
    """
    if not options.is_asked:
        return ()
    options.add_problems(p for p in preview.problems if not p.can_accept)
    return tuple(p for p in preview.problems if p.can_accept or not options.field_of(p))


def _field(call: ActionCall, argument: Argument, plan: ActionPlan) -> ActionField:
    value = call.values[argument.name]
    value = not value if argument.is_negated else value
    if argument.is_pem:
        value = extract_certificates(str(value or ""))  # a key is never sent back
    # Hide the option to skip the snapshot if the plan takes none.
    has_nothing_to_skip = (
        argument.name == "snapshot" and not value and not _takes_snapshot(plan)
    )
    return ActionField(
        name=argument.dest,
        label=translate(argument.label),
        help=translate(argument.help),
        value=value,
        is_flag=argument.kind == FieldKind.FLAG,
        is_pem=argument.is_pem,
        # A flag that selects the page's text is set by the link to the page.
        is_offered=not has_nothing_to_skip
        and argument.name not in call.action.pages_by_flag,
    )


def _takes_snapshot(plan: ActionPlan) -> bool:
    kinds = {StepKind.COPY_FIRST, StepKind.SAVE_BEFORE_STOP}
    return any(step.kind in kinds for step in plan.steps)


def _changes_nothing(plan: ActionPlan) -> bool:
    bind = plan.bind_change if isinstance(plan, MemberChange) else None
    return bind is not None and not bind.is_changing


def _absent_members(call: ActionCall, plan: ActionPlan) -> str:
    """Name the members of a cluster's restart if it restarts only absent ones."""
    if call.action.kind != "restart" or call.member:
        return ""
    names = plan.request["members"]
    return ", ".join(names) if set(names) <= set(plan.request.get("absent", ())) else ""


def _fill_placeholders(text: Text, plan: ActionPlan) -> str:
    return translate(text).format(
        name=plan.member or plan.cluster,
        size=plan.ledger.after.voters,
        version=plan.version if isinstance(plan, MemberChange) else "",
    )


def _description(text: PageText, plan: ActionPlan) -> Text:
    if text.external_description and not queries.cluster_row(plan.cluster).is_managed:
        return text.external_description
    if text.single_description and plan.ledger.now.voters == 1:
        return text.single_description
    return text.description


def _render_change(
    request: HttpRequest,
    call: ActionCall,
    options: OptionsForm | None,
    *,
    conflict: dict[str, object] | None = None,
    status: int = 200,
) -> HttpResponse:
    action, plan = call.action, call.preview()
    variants = (
        text for flag, text in action.pages_by_flag.items() if call.values[flag]
    )
    text = next(variants, action.page)
    if isinstance(plan, MemberChange) and is_older_patch(plan.runs, plan.version):
        text = OLDER_PATCH_PAGE
    if names := _absent_members(call, plan):
        title, button = (
            say("Restart {name}?", name=names),
            say("Restart {name}", name=names),
        )
        text = replace(text, title=title, button=button)
    problems = _unattached_problems(plan, options) if options else plan.problems
    fields = [_field(call, argument, plan) for argument in action.arguments]
    inputs = [field for field in fields if not field.is_flag]
    if isinstance(plan, Replacement) and not call.values["host"]:
        inputs = inputs if set(plan.eligible_hosts) - {plan.old_host} else []
    if call.values.get("finish") or call.values.get("undo"):
        inputs = []  # only a first stage takes a CA
    is_bind = action.kind == OperationKind.BIND
    context = {
        "change": plan,
        "bind_form": BindForm.read(call.cluster, request) if is_bind else None,
        "moments": plan.ledger.moments if plan.steps else (plan.ledger.now,),
        "kind": action.kind,
        "title": _fill_placeholders(text.title, plan),
        "does": translate(_description(text, plan)),
        "button": _fill_placeholders(text.button, plan),
        "icon_of_button": text.icon,
        "foot": translate(text.footnote),
        "inputs": inputs,
        "flags": [field for field in fields if field.is_flag],
        "refusals": [translate(p.text) for p in problems if not p.can_accept],
        "running": queries.cluster_row(call.cluster).operation
        if any(problem.code == OPERATION_RUNNING for problem in problems)
        else None,
        **warnings_context(request, problems),
        "is_brief": bool(action.option_names),
        "is_dangerous": action.kind == OperationKind.REMOVE
        or any(problem.code == BREAKS_QUORUM for problem in problems),
        "options": options,
        "changes_nothing": _changes_nothing(plan),
        "can_run": bool(plan.steps)
        and not _changes_nothing(plan)
        and all(problem.can_accept for problem in plan.problems)
        and not (options and options.errors),
        "typed": text_param(request.POST, "confirm"),
        "needs_image": any(problem.field == "image" for problem in problems),
        "is_refused": status == INVALID,
        "conflict": conflict,
        "key": uuid4(),
        "wish": call.change_request(),
        "sizes": SIZES,
    }
    template = (
        "clusters/_change_preview.html"
        if is_partial_request(request)
        else "clusters/change.html"
    )
    return render(request, template, context, status=status)
