"""HTML tree parser, so that tests query elements instead of searching text."""

import re
from functools import lru_cache
from html.parser import HTMLParser

VOID = {"area", "br", "col", "hr", "img", "input", "link", "meta", "wbr"}
# SVG's void-like elements are self-closing in the source.
SELF_CLOSING = {"path", "circle", "rect"}
_BEFORE_START_TAG = re.compile("(?=<[a-z])")
_END_OF_PIECE = "end-of-piece"

# Tests query the same page several times and never modify the tree.
small_cache = lru_cache(maxsize=8)


class Element:
    """HTML element with its attributes, children and text."""

    def __init__(self, tag, attributes, parent=None):
        self.tag = tag
        self.attributes = attributes
        self.parent = parent
        self.children = []

    def __getitem__(self, name):
        return self.attributes[name]

    def get(self, name, default=""):
        return self.attributes.get(name, default)

    def has(self, name):
        return name in self.attributes

    @property
    def classes(self):
        return self.get("class", "").split()

    @property
    def text(self):
        parts = (c if isinstance(c, str) else c.text for c in self.children)
        return " ".join(" ".join(parts).split())

    def walk(self):
        left = self.children[::-1]
        while left:
            if isinstance(child := left.pop(), Element):
                yield child
                left += child.children[::-1]

    def all(self, tag="", **wanted):
        """Return the descendants with this tag and these attributes; `cls` matches a
        class.
        """
        cls = wanted.pop("cls", "")
        return [
            element
            for element in self.walk()
            if (not tag or element.tag == tag)
            and (not cls or cls in element.classes)
            and all(element.get(k, None) == v for k, v in wanted.items())
        ]

    def one(self, tag="", **wanted):
        found = self.all(tag, **wanted)
        assert len(found) == 1, f"{len(found)} of {tag} {wanted}"
        return found[0]

    def id(self, name):
        return self.one(id=name)


class Tokenizer(HTMLParser):
    """Lists start tags as (tag, attributes), end tags as (tag, None), and texts."""

    def __init__(self):
        super().__init__()
        self.tokens = []

    def handle_starttag(self, tag, attributes):
        if tag == "wbr":  # it does not split the text
            return
        names = [name for name, _ in attributes]
        assert len(names) == len(set(names)), f"an attribute twice: <{tag} {names}>"
        self.tokens.append((tag, {k: v or "" for k, v in attributes}))

    def handle_startendtag(self, tag, attributes):
        self.handle_starttag(tag, attributes)
        if tag not in VOID:
            self.handle_endtag(tag)

    def handle_endtag(self, tag):
        self.tokens.append((tag, None))

    def handle_data(self, data):
        self.tokens.append(data)


@lru_cache(maxsize=20_000)  # most pieces are on many pages
def _tokenize_piece(piece):
    """Return the tokens, or None if the piece ends within a tag, comment or script."""
    reader = Tokenizer()
    reader.feed(f"{piece}<{_END_OF_PIECE}>")
    is_complete = reader.tokens[-1:] == [(_END_OF_PIECE, {})]
    return reader.tokens[:-1] if is_complete else None


def _tokenize(html):
    tokens, piece = [], ""
    for more in _BEFORE_START_TAG.split(html):
        piece += more
        if (found := _tokenize_piece(piece)) is not None:
            tokens += found
            piece = ""
    assert not piece, f"this never ends: {piece[:80]}"
    return tokens


@small_cache
def parse(html):
    """Return the root of the tree, and reject misnested tags."""
    root = here = Element("", {})
    for token in _tokenize(html):
        children = here.children
        if isinstance(token, str):
            follows_text = children and isinstance(children[-1], str)
            children.append(children.pop() + token if follows_text else token)
            continue
        tag, attributes = token
        if attributes is None:
            assert here.tag == tag, f"</{tag}> closes <{here.tag}>"
            here = here.parent
        else:
            children.append(Element(tag, attributes, here))
            here = here if tag in VOID else children[-1]
    assert here is root, f"<{here.tag}> is never closed"
    return root
