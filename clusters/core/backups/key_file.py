"""Compare a destination's key file with the stored copy, without the passphrase."""

import re
from dataclasses import dataclass, field

from clusters.core.errors import BackendError
from clusters.core.text import NOTHING, Text, join_sentences, say

MARKER_FILE, KEY_FILE = "etcdpanel.json", "etcdpanel-key.age"
KEY_FILE_DIFFERS, KEY_FILE_IN_USE = "key_file_differs", "key_file_in_use"
NO_MARKER = "place_empty"
MARKER_CODES = (NO_MARKER, "place_unknown", "place_open")
# With these errors, a new panel cannot open the destination's copies.
UNOPENABLE_CODES = (KEY_FILE_DIFFERS, KEY_FILE_IN_USE, *MARKER_CODES)
# age's header for a passphrase, then a nonce, an identity of 74 characters and a tag.
_BINARY = re.compile(
    rb"age-encryption\.org/v1\n-> scrypt (?P<salt>[A-Za-z0-9+/]{22}) \d+\n"
    rb"[A-Za-z0-9+/]{43}\n--- [A-Za-z0-9+/]{43}\n.{90,}(?P<tag>.{16})",
    re.DOTALL,
)
_ARMORED = b"-----BEGIN AGE ENCRYPTED FILE-----"


def key_file_error(advice: Text = NOTHING) -> BackendError:
    text = say(
        "The file {name} is missing, or differs from the panel's copy. A new panel may "
        "be unable to open the copies, so nothing is written there.",
        name=KEY_FILE,
    )
    return BackendError(text, code=KEY_FILE_DIFFERS, advice=advice)


def marker_error(*, lacks_key_file: bool) -> BackendError:
    """Return the error for a destination that has other files of a panel."""
    text = say("The destination's file {name} is missing.", name=MARKER_FILE)
    if lacks_key_file:
        text = say(
            "The destination's files {marker} and {key_file} are missing, so a new "
            "panel cannot open the copies, even with the passphrase.",
            marker=MARKER_FILE,
            key_file=KEY_FILE,
        )
    advice = say(
        "If the wrong disk is mounted, mount the right one. If the other files there "
        "are this panel's, it writes what is missing as soon as it may make changes. "
        "Otherwise add a destination with another folder."
    )
    return BackendError(text, code=NO_MARKER, advice=advice)


def describe_other_key(*, is_encrypted: bool) -> Text:
    """The marker of an unencrypted destination would hide a key file."""
    text = say(
        "Some copies there cannot be read without the key of the panel that wrote "
        "them, even with the passphrase: their key file {name} was missing when the "
        "destination was added, or was replaced. Keep these copies. Get that file "
        "from an older version in the bucket, from the old panel, or from one of "
        "its archives there ({command}).",
        name=KEY_FILE,
        command=f"head -n 1 ARCHIVE | cut -d' ' -f3 | base64 -d > {KEY_FILE}",
    )
    step = say(
        "Put the file back, then remove the destination and add it again with the "
        "passphrase of those copies."
    )
    if not is_encrypted:
        step = say(
            "Put the file back, remove the destination, delete {marker} there, and "
            "add the destination again with the passphrase of those copies.",
            marker=MARKER_FILE,
        )
    return join_sentences(text, step)


def is_well_formed(content: bytes) -> bool:
    return bool(_BINARY.fullmatch(content)) or content.startswith(_ARMORED)


@dataclass(frozen=True, slots=True)
class KeyFiles:
    """The stored copy, and the file that was found; each is empty if there is none.

    The copy `is_tested` if the passphrase has decrypted it. Earlier releases stored
    whatever the destination had, or nothing.
    """

    stored: bytes = field(repr=False)
    found: bytes = field(repr=False)
    is_tested: bool

    @property
    def has_copy(self) -> bool:
        return self.is_tested or is_well_formed(self.stored)

    @property
    def is_faulty(self) -> bool:
        if self.has_copy:
            return self.found != self.stored
        return not is_well_formed(self.found)

    @property
    def is_replaced(self) -> bool:
        """Return whether the file may be intact, with another passphrase or key.

        Each encryption has its own salt and tag, so a file with either is damaged.
        """
        if self.found == self.stored or not is_well_formed(self.found):
            return False
        own, other = _BINARY.fullmatch(self.stored), _BINARY.fullmatch(self.found)
        if not (own and other and self.is_tested):
            return True
        return own["salt"] != other["salt"] and own["tag"] != other["tag"]

    @property
    def needs_passphrase(self) -> bool:
        """Return whether the copy cannot be written without a test."""
        return self.is_replaced or not self.has_copy
