"""HTML tree parser, so that tests query elements instead of searching text."""

from functools import lru_cache
from html.parser import HTMLParser

VOID = {"area", "br", "col", "hr", "img", "input", "link", "meta", "wbr"}
# SVG's void-like elements are self-closing in the source.
SELF_CLOSING = {"path", "circle", "rect"}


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
        for child in self.children:
            if isinstance(child, Element):
                yield child
                yield from child.walk()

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


class TreeBuilder(HTMLParser):
    """Parser that builds the tree and rejects misnested tags."""

    def __init__(self):
        super().__init__()
        self.root = self.here = Element("", {})

    def handle_starttag(self, tag, attributes):
        if tag == "wbr":  # it does not split the text
            return
        names = [name for name, _ in attributes]
        assert len(names) == len(set(names)), f"an attribute twice: <{tag} {names}>"
        element = Element(tag, {k: v or "" for k, v in attributes}, self.here)
        self.here.children.append(element)
        if tag not in VOID:
            self.here = element

    def handle_startendtag(self, tag, attributes):
        self.handle_starttag(tag, attributes)
        if tag not in VOID:
            self.handle_endtag(tag)

    def handle_endtag(self, tag):
        assert self.here.tag == tag, f"</{tag}> closes <{self.here.tag}>"
        self.here = self.here.parent

    def handle_data(self, data):
        before = self.here.children
        if before and isinstance(before[-1], str):
            data = before.pop() + data
        before.append(data)


@small_cache
def parse(html):
    reader = TreeBuilder()
    reader.feed(html)
    reader.close()
    assert reader.here is reader.root, f"<{reader.here.tag}> is never closed"
    return reader.root
