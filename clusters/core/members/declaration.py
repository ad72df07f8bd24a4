"""Types that declare a cluster action; `cluster_actions` holds the declarations."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from clusters.core.provisioning.fields import PEM_KINDS, FieldKind, RequestField
from clusters.core.text import NOTHING, Text


@dataclass(frozen=True, kw_only=True, slots=True)
class Argument(RequestField):
    """An argument of an action: a JSON key, a command-line flag and a form field.

    A flag that defaults to true is negated on the command line and in the form:
    `snapshot` becomes `--no-snapshot`, with `label` as its help. `convert` turns the
    JSON value into that of `attribute` of the change request (default: `name`).
    """

    attribute: str = ""
    convert: Callable[[Any], Any] = lambda value: value
    positional: bool = False
    required: bool = False

    @property
    def is_pem(self) -> bool:
        return self.kind in PEM_KINDS

    @property
    def is_negated(self) -> bool:
        return self.kind == FieldKind.FLAG and bool(self.default)

    @property
    def option(self) -> str:
        prefix = "--no-" if self.is_negated else "--"
        return self.argument or prefix + self.name.replace("_", "-")

    @property
    def dest(self) -> str:
        """Return the name of the form field, which is also argparse's `dest`."""
        return self.option.removeprefix("--").replace("-", "_")


@dataclass(frozen=True, kw_only=True, slots=True)
class PageText:
    """The text of a confirmation page.

    `{name}` is the member or the cluster, `{version}` the target version, and `{size}`
    the number of members afterwards.
    """

    title: Text
    description: Text
    button: Text
    icon: str = "check"
    footnote: Text = NOTHING
    # Replaces `description` for an external cluster.
    external_description: Text = NOTHING
    # Likewise for a cluster of one member.
    single_description: Text = NOTHING


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterAction:
    """An action on a cluster or member, with all that the interfaces need to offer it.

    command: the management command, and the OpenAPI operation ID.
    kind: the kind of operation that it starts.
    path: of its page and its REST call, below the cluster's URL.
    rest_path, method: of its REST call, if that is not a POST to `path`.
    url_name: of its page.
    label: its entry in the admin site's menu.
    summary, details, examples: its help on the command line and in the API reference.
    pages_by_flag: other page text for when a flag, given by name, is set.
    kinds_by_flag: the kind of operation that such a flag starts instead.
    body_name: of its request body in the OpenAPI schema, which clients depend on.
    permission: what a user needs to run it. Every user may preview it.
    edits_settings: whether it takes etcd options and container settings.
    option_names: the etcd options that it takes, if it takes only some.
    may_need_confirm: whether the user may have to type a name to confirm it.
    """

    command: str
    kind: str
    path: str
    url_name: str
    label: Text
    summary: Text
    page: PageText
    examples: tuple[str, ...]
    details: Text = NOTHING
    arguments: tuple[Argument, ...] = ()
    pages_by_flag: Mapping[str, PageText] = field(default_factory=dict)
    kinds_by_flag: Mapping[str, str] = field(default_factory=dict)
    rest_path: str = ""
    method: Literal["post", "delete"] = "post"
    body_name: str = ""
    permission: Literal["change", "manage_users"] = "change"
    edits_settings: bool = False
    option_names: tuple[str, ...] = ()
    may_need_confirm: bool = False

    @property
    def takes_options(self) -> bool:
        return self.edits_settings or bool(self.option_names)

    @property
    def per_member(self) -> bool:
        return "<str:member>" in self.path
