"""The password with which Bitnami's image enables authentication at its first start."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from clusters.core.auth.change import AuthChange, ChangeKind, validate_change
from clusters.core.compose.extends import Bodies
from clusters.core.compose.images import ImageVendor
from clusters.core.compose.notes import ImportNotes
from clusters.core.compose.services import Service
from clusters.core.compose.settings import ROOT_PASSWORD
from clusters.core.compose.structure import MAX_TOTAL_LENGTH
from clusters.core.compose.variables import BoundedLookup, interpolate, substitute_known
from clusters.core.text import NOTHING, Text, say

_KEY = f"environment: {ROOT_PASSWORD}"
_UNRESOLVED = say("It uses a variable that has no value. Define that in the .env.")


@dataclass(frozen=True, kw_only=True, slots=True)
class RootPassword:
    """What a file says about root's password, which `is_set` even if it is unknown.

    `obstacle` is why it cannot be imported, and `key` the place in the file.
    """

    is_set: bool = True
    value: str = field(default="", repr=False)
    obstacle: Text = NOTHING
    key: str = _KEY


def read_root_password(
    services: Sequence[Service],
    bodies: Bodies,
    variables: Mapping[str, str],
    notes: ImportNotes,
    *,
    is_store: bool,
) -> RootPassword:
    """Return the members' password; `variables` are those of the `.env`.

    No note quotes a value, not even a variable's name: it may be part of a password.
    """
    read = {
        one.name: _read_service(one, bodies[one.name], variables) for one in services
    }
    found = {name: each for name, each in read.items() if each.is_set}
    if not found:
        return RootPassword(is_set=False)
    shared = NOTHING
    if is_store:
        shared = say("The members of other clusters could not register in this store.")
    elif len({each.value for each in found.values() if each.value}) > 1:
        shared = say("The members have different passwords.")
    obstacles = {
        n: why for n, each in found.items() if (why := each.obstacle or shared)
    }
    for name, why in obstacles.items():
        text = say("Authentication is not imported. {reason}", reason=why)
        notes.warn(name, found[name].key, text)
    if obstacles:
        return RootPassword()
    for name in found:
        text = say("Authentication is turned on, with this password for root.")
        notes.note_imported(name, _KEY, text)
    return next(iter(found.values()))


def _read_service(
    service: Service, body: Mapping[str, object], variables: Mapping[str, str]
) -> RootPassword:
    settings, vendor = service.settings, service.image.vendor
    if settings.get("root_password_file"):
        text = say(
            "The panel cannot read a file in the container. Set {name} instead.",
            name=ROOT_PASSWORD,
        )
        return RootPassword(obstacle=text, key=f"{_KEY}_FILE")
    if not settings.root_password:
        # Bitnami's image does not start unless it has one of these two variables.
        allowed = settings.other_variables.get("ALLOW_NONE_AUTHENTICATION", "")
        is_open = allowed.lower() in {"yes", "true", "1"}
        if vendor == ImageVendor.BITNAMI and body.get("env_file") and not is_open:
            text = say("The password may be in this file, which was not supplied.")
            return RootPassword(obstacle=text, key="env_file")
        return RootPassword(is_set=False)
    if vendor in {ImageVendor.OFFICIAL, ImageVendor.COPY}:
        text = say("Only the Bitnami image uses it, not the official one.")
        return RootPassword(obstacle=text)
    return _resolve(settings.root_password, variables)


def _resolve(written: str, variables: Mapping[str, str]) -> RootPassword:
    try:
        lookup = BoundedLookup(variables, MAX_TOTAL_LENGTH)
        filled = interpolate(substitute_known(written, lookup))
    except OverflowError:
        return RootPassword(obstacle=say("The values of its variables are too long."))
    if filled.is_invalid:
        return RootPassword(obstacle=say("Write each $ in the password as $$."))
    if filled.missing or (filled.defaults and not filled.text):
        return RootPassword(obstacle=_UNRESOLVED)
    if not filled.text:  # the .env sets it to nothing
        return RootPassword(is_set=False)
    return _check(filled.text)


def _check(password: str) -> RootPassword:
    change = AuthChange(kind=ChangeKind.ENABLE, password=password)
    if problem := next(validate_change(change), None):
        return RootPassword(obstacle=problem.text)
    return RootPassword(value=password)
