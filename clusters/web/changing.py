"""Say what a change of members does, and let it be confirmed."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from uuid import uuid4

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _
from django.views.decorators.http import require_http_methods

from clusters import actions, queries
from clusters.actions.asking import authorise
from clusters.core.errors import (
    ConflictError,
    IdempotencyError,
    Problem,
    SpecError,
)
from clusters.core.member_rules import BREAKS_QUORUM
from clusters.core.operations import OPERATIONS
from clusters.core.plan import StepKind
from clusters.core.topology import SIZES
from clusters.models import Operation
from clusters.models.operation import Kind
from clusters.queries import MemberChange, Replacement, Wish
from clusters.queries.texts import translate
from clusters.web.answers import INVALID, asker, is_part, page, status_of, told
from clusters.web.option_form import OptionsForm
from clusters.web.parameters import whole_number, words

_MOST_CODES = 9
# Above every valid value, so that a long one is refused and not cut to a valid one.
_LONGEST_INPUT = 1000


@dataclass(frozen=True, kw_only=True, slots=True)
class Wording:
    """What a page says of a change.

    `{name}` is the member, or the cluster; `{version}` is the release that it gets,
    and `{size}` its number of members afterwards.
    """

    title: str | Promise
    does: str | Promise
    button: str | Promise
    icon: str = "check"
    foot: str | Promise = ""


_KEPT = _("Data that is still there is kept for a day.")
WORDINGS: Mapping[str, Wording] = {
    "replace": Wording(
        title=_("Replace {name}?"),
        does=_(
            "A new member of the same name starts on the same host, with the same "
            "ports, and copies the data from the other members."
        ),
        button=_("Replace {name}"),
        icon="again",
        foot=_KEPT,
    ),
    "remove": Wording(
        title=_("Remove {name}?"),
        does=_("It leaves the cluster for good; the others go on."),
        button=_("Remove {name}"),
        icon="trash",
        foot=_KEPT,
    ),
    "lead": Wording(
        title=_("Make {name} the leader?"),
        does=_("Writes pause for about a tenth of a second."),
        button=_("Make {name} the leader"),
        icon="crown",
    ),
    "stop": Wording(
        title=_("Stop {name}?"),
        does=_("It stays stopped until somebody starts it. Its data stays."),
        button=_("Stop {name}"),
        icon="block",
    ),
    "start": Wording(
        title=_("Start {name}?"),
        does=_("It catches up with the others and serves again."),
        button=_("Start {name}"),
    ),
    "restart": Wording(
        title=_("Restart {name}?"),
        does=_("It ends in good order and starts again, with the same data."),
        button=_("Restart {name}"),
        icon="again",
    ),
    "add": Wording(
        title=_("Add a member to {name}"),
        does=_("It copies the data from the others and votes once it has caught up."),
        button=_("Add the member"),
        icon="plus",
    ),
    "keep": Wording(
        title=_("Keep the members of {name} as they are?"),
        does=_(
            "Somebody has changed etcd's member list by hand. The definition will "
            "follow it."
        ),
        button=_("Change the definition"),
        foot=_KEPT,
    ),
    "align": Wording(
        title=_("Restore the members of {name}?"),
        does=_(
            "Somebody has changed etcd's member list by hand. The cluster gets the "
            "members of its definition again."
        ),
        button=_("Restore the members"),
        foot=_KEPT,
    ),
    "configure": Wording(
        title=_("Change the options of {name}"),
        does=_(
            "Members restart one at a time with the new settings, the leader last. If "
            "one does not start, all changes are rolled back."
        ),
        button=_("Change the options"),
    ),
    "upgrade": Wording(
        title=_("Upgrade {name}"),
        does=_(
            "Members restart one at a time with the newer release, the leader last. If "
            "one does not start, all changes are rolled back."
        ),
        button=_("Upgrade to {version}"),
        icon="up",
    ),
    "downgrade": Wording(
        title=_("Downgrade {name}"),
        does=_(
            "etcd first prepares the data for the older release. Then members restart "
            "with it one at a time, the leader last."
        ),
        button=_("Downgrade to {version}"),
        icon="down",
    ),
    "all_restart": Wording(
        title=_("Restart all members of {name}?"),
        does=_("They restart one after the other, the leader last; the others serve."),
        button=_("Restart them"),
        icon="again",
    ),
    "all_compact": Wording(
        title=_("Compact {name}?"),
        does=_(
            "Old revisions are dropped: clients can no longer read them. "
            "The present values stay."
        ),
        button=_("Compact it"),
        icon="press",
    ),
    "all_defragment": Wording(
        title=_("Defragment {name}?"),
        does=_(
            "One member after the other, the leader last. "
            "Each pauses while its file is rewritten."
        ),
        button=_("Defragment it"),
        icon="rows",
    ),
    "all_clear_alarms": Wording(
        title=_("Clear the alarms of {name}?"),
        does=_(
            "Disarms the alarms that no longer apply, then checks that the cluster "
            "accepts writes. The alarm of a full database or a corrupt member stays."
        ),
        button=_("Clear them"),
        icon="bell",
    ),
    "all_free_space": Wording(
        title=_("Free space in {name}?"),
        does=_(
            "Old revisions are dropped, then each member is defragmented, "
            "one after the other, and the alarm is cleared."
        ),
        button=_("Free space"),
        icon="disk",
    ),
    "resize": Wording(
        title=_("Resize {name}"),
        does=_(
            "Members join or leave one after the other; the cluster serves all the "
            "time."
        ),
        button=_("Resize to {size}"),
    ),
}

Change = MemberChange | Replacement


@dataclass(frozen=True, kw_only=True, slots=True)
class Asked:
    """What a page is about; the form of options is there when those are to change."""

    kind: str
    wish: Wish | None = None
    options: OptionsForm | None = None


@require_http_methods(["GET", "HEAD", "POST"])
@page
def replace(request: HttpRequest, name: str, member: str) -> HttpResponse:
    """A new member in place of one."""

    def ask() -> Operation:
        return actions.replace_member(
            asker(request, key=words(request.POST, "key")),
            name,
            member,
            accept=request.POST.getlist("accept")[:_MOST_CODES],
            generation=whole_number(request.POST.get("generation", "")) or None,
            previewed=words(request.POST, "previewed"),
        )

    asked = Asked(kind="replace")
    return _answer(request, asked, lambda: queries.replacement(name, member), ask)


@require_http_methods(["GET", "HEAD", "POST"])
@page
def act(request: HttpRequest, name: str, member: str, kind: str) -> HttpResponse:
    """Something that is done to one member."""
    return _change(request, name, Wish(kind=Kind(kind), member=member))


@require_http_methods(["GET", "HEAD", "POST"])
@page
def add(request: HttpRequest, name: str) -> HttpResponse:
    """One member more."""
    sent = _sent(request)
    host = words(sent, "host")
    wish = Wish(
        kind=Kind.ADD, name=words(sent, "member"), hosts=(host,) if host else ()
    )
    return _change(request, name, wish)


@require_http_methods(["GET", "HEAD", "POST"])
@page
def resize(request: HttpRequest, name: str) -> HttpResponse:
    """Another number of members."""
    sent = _sent(request)
    host, size = words(sent, "host"), whole_number(sent.get("size", ""))
    if not size and request.method != "POST":
        now = queries.cluster_row(name).size
        size = next((each for each in SIZES if each > now), SIZES[-2])
    wish = Wish(
        kind=Kind.RESIZE,
        size=size,
        hosts=(host,) if host else (),
        no_snapshot=sent.get("no_snapshot") == "on",
    )
    return _change(request, name, wish)


@require_http_methods(["GET", "HEAD", "POST"])
@page
def align(request: HttpRequest, name: str) -> HttpResponse:
    """Make etcd's member list and the definition agree."""
    keeps = _sent(request).get("keep") == "on"
    return _change(request, name, Wish(kind=Kind.ALIGN, keeps=keeps))


@require_http_methods(["GET", "HEAD", "POST"])
@page
def act_on_all(request: HttpRequest, name: str, kind: str) -> HttpResponse:
    """Something that is done to all members, one after the other."""
    return _change(request, name, Wish(kind=Kind(kind)))


@require_http_methods(["GET", "HEAD", "POST"])
@page
def configure(request: HttpRequest, name: str) -> HttpResponse:
    """Other etcd options, or other containers."""
    if not _is_preview(request):
        authorise(asker(request))
    now, container = queries.cluster_options(name), queries.container_settings(name)
    form = OptionsForm(_sent(request), now, container)
    wish = Wish(
        kind=Kind.CONFIGURE,
        options=form.changes,
        container=form.container_changes,
        pause_on_failure=_pauses(request),
    )
    return _change(request, name, wish, form)


@require_http_methods(["GET", "HEAD", "POST"])
@page
def change_release(request: HttpRequest, name: str, kind: str) -> HttpResponse:
    """Another release of etcd."""
    sent = _sent(request)
    version, image = words(sent, "version"), words(sent, "image", _LONGEST_INPUT)
    wish = Wish(
        kind=Kind(kind),
        version=version,
        image=image,
        pause_on_failure=_pauses(request),
        no_snapshot=sent.get("no_snapshot") == "on",
    )
    return _change(request, name, wish)


def _is_preview(request: HttpRequest) -> bool:
    return request.method != "POST" or request.POST.get("intent") == "plan"


def _sent(request: HttpRequest) -> QueryDict:
    return request.POST if request.method == "POST" else request.GET


def _pauses(request: HttpRequest) -> bool:
    """Whether it waits for a person when a member does not come back."""
    return _sent(request).get("pause_on_failure") == "on"


def _change(
    request: HttpRequest, name: str, wish: Wish, options: OptionsForm | None = None
) -> HttpResponse:
    def ask() -> Operation:
        # Whoever sees the page of a removal and presses its button means the member.
        confirm = words(request.POST, "confirm") or wish.member
        return actions.change_members(
            asker(request, key=words(request.POST, "key")),
            name,
            wish,
            accept=request.POST.getlist("accept")[:_MOST_CODES],
            confirm=confirm,
            generation=whole_number(request.POST.get("generation", "")) or None,
            previewed=words(request.POST, "previewed"),
        )

    def look() -> MemberChange:
        return queries.member_change(name, wish)

    asked = Asked(kind=wish.kind, wish=wish, options=options)
    return _answer(request, asked, look, ask)


def _answer(
    request: HttpRequest,
    asked: Asked,
    look: Callable[[], Change],
    ask: Callable[[], Operation],
) -> HttpResponse:
    show = partial(_show, request, asked)
    if _is_preview(request):
        return show(look())
    authorise(asker(request))
    if asked.options and not asked.options.is_valid():
        return show(look(), status=INVALID)
    try:
        operation = ask()
    except SpecError:
        return show(look(), status=INVALID)
    except (ConflictError, IdempotencyError) as error:
        return show(look(), conflict=told(error), status=status_of(error))
    return redirect("operation", operation_id=operation.pk)


def _without_field(found: Change, options: OptionsForm) -> tuple[Problem, ...]:
    """What is wrong with one option stands beside it; at first nothing is. Warnings
    stand where they can be accepted."""
    if not options.is_asked:
        return ()
    options.add_problems(p for p in found.problems if not p.can_accept)
    return tuple(
        p for p in found.problems if p.can_accept or p.field not in options.fields
    )


def _wording(kind: str, wish: Wish | None) -> Wording:
    if wish is not None and wish.keeps:
        return WORDINGS["keep"]
    is_of_all = wish is not None and not wish.member and f"all_{kind}" in WORDINGS
    return WORDINGS[f"all_{kind}" if is_of_all else kind]


def _begins_with_copy(found: Change) -> bool:
    return any(step.kind == StepKind.COPY_FIRST for step in found.steps)


def _filled(words: str | Promise, about: str, found: Change) -> str:
    version = found.version if isinstance(found, MemberChange) else ""
    text = str(words).replace("{size}", str(found.ledger.after.voters))
    return text.replace("{name}", about).replace("{version}", version)


def _show(
    request: HttpRequest,
    asked: Asked,
    found: Change,
    *,
    conflict: dict[str, object] | None = None,
    status: int = 200,
) -> HttpResponse:
    wish, options = asked.wish, asked.options
    wording = _wording(asked.kind, wish)
    about = found.member or found.cluster
    problems = _without_field(found, options) if options else found.problems
    context = {
        "change": found,
        "moments": found.ledger.moments if found.steps else (found.ledger.now,),
        "kind": asked.kind,
        "title": str(wording.title).replace("{name}", about),
        "does": wording.does,
        "button": _filled(wording.button, about, found),
        "icon_of_button": wording.icon,
        "foot": wording.foot,
        "refusals": [translate(p.text) for p in problems if not p.can_accept],
        "warnings": [(p.code, translate(p.text)) for p in problems if p.can_accept],
        "may_copy": _begins_with_copy(found) or (wish and wish.no_snapshot),
        "is_dangerous": asked.kind == "remove"
        or any(problem.code == BREAKS_QUORUM for problem in problems),
        "options": options,
        "can_run": bool(found.steps)
        and all(problem.can_accept for problem in found.problems)
        and not (options and options.errors),
        "typed": words(request.POST, "confirm"),
        "needs_image": any(problem.field == "image" for problem in problems),
        "is_refused": status == INVALID,
        "accepted": request.POST.getlist("accept"),
        "conflict": conflict,
        "key": uuid4(),
        "wish": wish,
        "may_hold": bool((back := OPERATIONS[asked.kind].way_back) and back.one),
        "sizes": SIZES,
    }
    template = (
        "clusters/_change_preview.html" if is_part(request) else "clusters/change.html"
    )
    return render(request, template, context, status=status)
