"""Recorder of public interfaces: `python -m tests.promises.record COMMIT`.

Records the REST schema, the commands and the Python exports at a release. Earlier
recordings stay, and the tests beside this file check all of them.
"""

import os

import django

from tests.promises import stored


def main(commit: str) -> None:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "tests.settings")
    django.setup()
    # Imported late because these modules read settings on import.
    from clusters.api.schema import get_openapi_schema
    from tests.promises import classes, exports, flags

    stored.write_recording(f"openapi-{commit}", get_openapi_schema())
    stored.write_recording(f"command-line-{commit}", flags.command_line())
    stored.write_recording(f"exports-{commit}", exports.exports())
    stored.write_recording(f"classes-{commit}", classes.classes())


if __name__ == "__main__":
    main(stored.parse_commit("openapi"))
