"""What the panel may ask of this machine: only what the user's command line names."""

import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from clusters.core.command_lookup import get_old_name
from clusters.core.flag_synonyms import OUTPUT_FLAGS
from clusters.management.terminal.interface import DATABASE_LOCATIONS, STANDARD_INPUT

_OUTPUT_OPTIONS = ("--to", "--output")
# How many values precede a positional output path, unless flags name them
_OUTPUT_POSITIONS = {
    **dict.fromkeys(
        ("snapshot download", "save-snapshot", "key export", "export-keys"), 1
    ),
    "cluster export": 1,
    "certificate issue": 2,
    "panel export-prometheus": 0,
}
_POSITIONAL_FLAGS = {"--cluster", "--snapshot", "--file", "--folder"}
_FILE_VARIABLES = ("CACERT", "CERT", "KEY", "CA_FILE", "CERT_FILE", "KEY_FILE")


class Permissions:
    """Each `require_` method raises PermissionError unless the request is allowed."""

    def __init__(self, command: str, arguments: Sequence[str]) -> None:
        self._command = get_old_name(command)
        self._spelling = command.replace("_", "-")
        # `--to=x` becomes `--to`, `x`.
        self._words = [
            word
            for argument in arguments
            for word in (argument.split("=", 1) if argument[:2] == "--" else [argument])
        ]
        self._values = [word for word in self._words if word and word[:2] != "--"]

    def require_variables(self) -> None:
        _require("the ETCDCTL_ variables", allowed=self._command == "connect-cluster")

    def require_read(self, path: str) -> None:
        _require(path, allowed=path == STANDARD_INPUT or Path(path) in self._inputs())

    def require_inspect(self, path: str) -> None:
        outputs = set(self._outputs())
        is_input = Path(path) in self._inputs()
        is_output = Path(path) in outputs or Path(path).parent in outputs
        # Without the Compose file, the command must get as far as reporting that.
        is_env_file = self._command == "import-cluster" and Path(path).name == ".env"
        _require(path, allowed=is_input or is_output or is_env_file)

    def require_write(self, path: str) -> None:
        """Allow a named file, or a snapshot in a named folder."""
        target, outputs = Path(path), set(self._outputs())
        is_snapshot = target.suffix == ".db" and _is_plain_name(target.name)
        _require(
            path,
            allowed=target in outputs or (is_snapshot and target.parent in outputs),
        )

    def require_write_into(self, folder: str, names: Iterable[str]) -> None:
        _require(folder, allowed=Path(folder) in set(self._outputs()))
        for name in names:
            _require(name, allowed=_is_plain_name(name))

    def _inputs(self) -> set[Path]:
        named = set(map(Path, self._values))
        if self._command == "import-cluster":
            return named | {
                path.parent / ".env" for path in named if os.access(path, os.F_OK)
            }
        if self._command == "upload-snapshot":
            return named | {p / inner for p in named for inner in DATABASE_LOCATIONS}
        if self._command == "connect-cluster":
            variables = (os.environ.get(f"ETCDCTL_{name}") for name in _FILE_VARIABLES)
            return named | {Path(value) for value in variables if value}
        return named

    def _outputs(self) -> Iterator[Path]:
        for option, value in zip(self._words, self._words[1:], strict=False):
            is_option = option.startswith("--") and option != "--"
            is_prefix = any(full.startswith(option) for full in _OUTPUT_OPTIONS)
            if option in OUTPUT_FLAGS or (is_option and is_prefix):
                yield Path(value)
        if (before := _OUTPUT_POSITIONS.get(self._spelling)) is not None:
            is_named = not _POSITIONAL_FLAGS.isdisjoint(self._words)
            yield from map(Path, self._values[0 if is_named else before :])
        if self._command == "export-prometheus":
            yield Path("prometheus")
        elif self._command == "issue-certificate":
            yield from (
                Path(f"{cluster}-{client.strip()}".replace(":", "-"))
                for cluster in self._values
                for client in self._values
            )


def _is_plain_name(name: str) -> bool:
    """Exclude paths, and hidden files such as a shell's startup file."""
    return bool(name) and "/" not in name and not name.startswith(".")


def _require(subject: str, *, allowed: bool) -> None:
    if not allowed:
        raise PermissionError(
            f"the panel asked for {subject!a}, which the command line does not name"
        )
