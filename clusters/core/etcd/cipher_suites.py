"""The TLS 1.2 cipher suites that a cluster may be limited to."""

from clusters.core.etcd.releases import Version
from clusters.core.text import Text, say

# HTTP/2 needs AES-128-GCM, and the members' keys are ECDSA keys.
REQUIRED = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
# With forward secrecy and authenticated encryption.
STRONG = tuple(
    f"TLS_ECDHE_{key}_WITH_{cipher}"
    for key in ("ECDSA", "RSA")
    for cipher in ("AES_128_GCM_SHA256", "AES_256_GCM_SHA384", "CHACHA20_POLY1305")
)
# Go enables all of these, whatever the list says.
TLS13 = (
    "TLS_AES_128_GCM_SHA256",
    "TLS_AES_256_GCM_SHA384",
    "TLS_CHACHA20_POLY1305_SHA256",
)
# The standard names of the ChaCha20 suites end with _SHA256.
_STANDARD_NAMES_SINCE = Version(3, 4, 22)


def effective_suites(text: str) -> str:
    """Drop repeats and the suites of TLS 1.3 from a list, unless it has no others."""
    suites: dict[str, str] = {}
    for suite in text.split(","):
        if suite not in TLS13:
            suites.setdefault(suite.replace("POLY1305_SHA256", "POLY1305"), suite)
    return ",".join(suites.values()) or text


def cipher_suites_error(value: object, version: Version | None) -> Text | None:
    """Return an error for a weak or unknown suite, or a list that locks clients out."""
    text = value if isinstance(value, str) else ""
    if set(text.split(",")) & set(TLS13):
        return say(
            "The suites of TLS 1.3 cannot be chosen: etcd always offers all of them. "
            "To allow no others, set tls_min_version=TLS1.3 instead."
        )
    if version is None or version >= _STANDARD_NAMES_SINCE:
        text = text.replace("POLY1305_SHA256", "POLY1305")
    suites = text.split(",")
    if wrong := [suite for suite in suites if suite not in STRONG]:
        return say(
            "“{name}” is weak or unknown. Choose from: {names}.",
            name=wrong[0][:60],
            names=", ".join(STRONG),
        )
    if len(set(suites)) < len(suites):
        return say("{name} is given twice.", name=max(suites, key=suites.count))
    if REQUIRED not in suites:
        return say(
            "Include {name}: HTTP/2 needs it with the members' ECDSA keys.",
            name=REQUIRED,
        )
    return None
