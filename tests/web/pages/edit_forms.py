"""Find the forms that could save stale values."""

from urllib.parse import urljoin, urlsplit

from django.urls import resolve

from clusters.form_edits import SHOWN

# What is never filled from stored values
_TYPES = {"hidden", "submit", "password", "file"}
_NAMES = {"", "accept", "confirm", "_selected_action"}


def find_forms_without_merge(root, path):
    """Return the route names of forms that post a shown value, but not what it was."""
    return [
        resolve(urlsplit(urljoin(path, form.get("action"))).path).view_name
        for form in root.all("form", method="post")
        if any(map(_shows_value, form.walk())) and not form.all("input", name=SHOWN)
    ]


def _shows_value(element):
    if element.get("name") in _NAMES or element.get("type") in _TYPES:
        return False
    if element.tag == "input":
        return element.get("type") in {"checkbox", "radio"} or element.get("value")
    is_admin_action = element.get("name").endswith("action")
    return (element.tag == "select" and not is_admin_action) or (
        element.tag == "textarea" and element.text
    )
