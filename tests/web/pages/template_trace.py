"""Record which templates and loops render, and which variables they do not find."""

from collections.abc import Collection
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from django.template import Context
from django.template.base import Node, TextNode, Variable, VariableDoesNotExist
from django.template.defaulttags import FirstOfNode, ForNode, IfNode
from django.templatetags.i18n import BlockTranslateNode

_MAY_LACK_NAMES = (Context, Collection, type(None))


class TemplateTrace:
    """What the templates in `folder` did while `recording` was active.

    A variable is optional only in `if` and `firstof`. Django's `string_if_invalid` is
    no substitute: it misses the sequence of a `for`, and changes what is rendered.
    """

    def __init__(self, folder):
        self._prefix = f"{Path(folder)}/"
        self._nodes = []
        self.templates = set()
        self.loops = set()
        self.missing = []
        self._found, self._not_found = set(), set()

    @property
    def never_found(self):
        """The attributes in conditions that no object had, as happens with a typo."""
        return sorted(self._not_found - self._found)

    @contextmanager
    def recording(self):
        with (
            patch.object(Node, "render_annotated", self._traced(Node)),
            patch.object(TextNode, "render_annotated", self._traced(TextNode)),
            patch.object(Variable, "_resolve_lookup", self._traced_lookup()),
        ):
            yield self

    def _traced(self, kind):
        render = kind.render_annotated

        def render_annotated(node, context):
            if self._is_own(node):
                self._enter(node, context)
            self._nodes.append(node)
            try:
                return render(node, context)
            finally:
                self._nodes.pop()

        return render_annotated

    def _is_own(self, node):
        return node.origin.name.startswith(self._prefix)

    def _enter(self, node, context):
        self.templates.add(node.origin.template_name)
        parent = self._nodes[-1] if self._nodes else None
        if isinstance(parent, ForNode) and node is parent.nodelist_loop[0]:
            self.loops.add(loop_key(parent))
        if isinstance(node, BlockTranslateNode):
            # It reads its placeholders from the context, not through variables.
            names = node.render_token_list([*node.singular, *(node.plural or ())])[1]
            for name in set(names) - {*node.extra_context, node.countervar}:
                if name not in context:
                    self.missing.append(_describe(node, name))

    def _traced_lookup(self):
        resolve = Variable._resolve_lookup

        def resolve_lookup(variable, context):
            if not self._nodes or not self._is_own(node := self._nodes[-1]):
                return resolve(variable, context)
            is_optional = isinstance(node, IfNode | FirstOfNode)
            try:
                value = resolve(variable, context)
            except VariableDoesNotExist as error:
                if not is_optional:
                    self.missing.append(_describe(node, variable.var))
                elif not isinstance(error.params[1], _MAY_LACK_NAMES):
                    self._not_found.add(_describe(node, variable.var))
                raise
            if is_optional:
                self._found.add(_describe(node, variable.var))
            return value

        return resolve_lookup


def loop_key(node):
    """Return a loop's template, sequence and line."""
    return node.origin.template_name, node.sequence.token, node.token.lineno


def _describe(node, variable):
    return f"{node.origin.template_name}: {variable}"
