"""Find the English words on a page in Simplified Chinese."""

import re

from clusters.core.command_names import TOP_LEVEL, VERBS

# Names, protocols, formats and units. Code is in <code> or <pre>.
UNTRANSLATED = {
    "age",  # the program
    *("etcd", "etcdctl", "etcdpanel", "Docker", "Compose", "systemd", "CoreDNS", "CPU"),
    *("static", "peer", "Peer", "PEM", "CA", "NTP", "Kubernetes", "SSH"),
    *("Go", "Patroni", "Python", "curl", "Redis", "Java", "Node.js", "Homebrew"),
    *("PagerDuty", "Slack", "Telegram", "Webhook", "ntfy", "Discord", "Teams"),
    *(
        "Google",
        "Chat",
        "Linux",
        "Autobase",
        "Talos",
        "APISIX",
        "PostgreSQL",
        "English",
    ),
    *("Apprise", "OpenID", "Connect", "AWS", "ARN", "Debian", "Ubuntu", "YAML"),
    *("gRPC", "fsync", "CRLF", "LF", "TTL", "min", "http", "https", "tcp", "zip"),
    *("CSV", "Lines", "gzip", "zstd", "xz", "tar", "Azure", "Blob", "SAS", "URI"),
    # etcd's terms
    *("alarm", "watch", "warn", "read", "write", "readwrite", "ROLE", "NAME"),
    *("CORRUPT", "NOSPACE"),
    # Commands, and examples of input
    *("etcdutl", "member", "update", "list", "sudo", "mv", "compose", "up", "exec"),
    *("kubeadm", "kubectl", "kubelet", "kubespray", "certs", "renew", "all"),
    *("ago", "latest", "offsite", "app", "services", "image", "snapshot"),
    *("auth", "enable", "user", "password"),
    *("sh", "bash", "systemctl", "disable", "DATA", "ls"),
    *("stop", "existing", "new", "before", "copies"),
    *("jq", "SCOPE", "shell", "OK"),
    # Of the sample rows
    *("root", "demo", "world", "pretended", "engine", "docker", "nginx", "pid"),
    *("ann", "pg", "version", "is", "job"),
    *("REST", "API", "OpenAPI", "JSON", "RFC", "HTTP", "Bearer", "JavaScript"),
    *("URL", "ID", "IP", "DNS", "SRV", "TLS", "raft", "WAL", "UTC", "PUT"),
    *("KiB", "MiB", "GiB", "TiB", "GB", "MB", "KB", "ms", "bytes"),
}
# The admin site also shows stored codes, and labels that Django does not translate.
UNTRANSLATED_IN_ADMIN = UNTRANSLATED | {
    *("asked", "planned", "rejected", "failed", "done", "warning", "en"),
    *("Etcd", "True", "False", "None", "Search"),
}
CHINESE_CHARACTER = re.compile("[\u4e00-\u9fff]")
SHOWN = ("title", "aria-label", "placeholder", "alt", "data-label", "data-word")
CODE = {"code", "pre", "script", "style", "title"}
COMMAND = re.compile(rf"etcdpanel ({'|'.join([*VERBS, *TOP_LEVEL])})(?![a-z-])")
ETCD_ERROR = re.compile("“(permission denied|authentication is not enabled)”")
WORD = re.compile(r"(?<![\w./:@={-])[A-Za-z]{2,}(?!\w|[./:@=}-]+\w|})")


def find_english(root, path="/"):
    """Return the texts on a Chinese page that have untranslated words."""
    if path.startswith("/admin/auth/"):  # Django's own pages and permission names
        return []
    if path == "/api/v1/docs/":  # its sentences name fields and their values
        alone = (text for text in texts(root) if not CHINESE_CHARACTER.search(text))
        return [text for text in alone if len(_words(text, UNTRANSLATED)) > 1]
    allowed = UNTRANSLATED_IN_ADMIN if path.startswith("/admin/") else UNTRANSLATED
    return [
        f"{', '.join(words)} in: {text.strip()[:120]}"
        for text in texts(root)
        if (words := _words(text, allowed))
    ]


def _words(text, allowed):
    prose = ETCD_ERROR.sub("", COMMAND.sub("", text))
    return [word for word in WORD.findall(prose) if word not in allowed]


def texts(element):
    for child in element.children:
        if isinstance(child, str):
            yield child
        elif not is_code(child):
            yield from attributes(child)
            yield from texts(child)


def is_code(element):
    is_value = element.tag == "option" and element.text == element.get("value")
    is_quoted = element.get("lang") == "en" or "evidence" in element.classes
    return is_value or is_quoted or element.tag in CODE


def attributes(element):
    for name, value in element.attributes.items():
        if name in SHOWN or name.startswith("data-say"):
            yield value
    if element.tag == "input" and element.get("type") == "submit":
        yield element.get("value")
