"""The commands for a server on which systemd or Docker supervises each process."""

import os
import warnings
from argparse import Namespace
from contextlib import closing, suppress
from pathlib import Path

from etcdpanel.deploy_files import write_deploy_files
from etcdpanel.installation import ROOT
from etcdpanel.standalone_parsers import build_server_parser
from etcdpanel.up.__main__ import apply_address_options
from etcdpanel.up.prepare import check_settings
from etcdpanel.up.process_specs import UVICORN_ARGUMENTS
from etcdpanel.up.schema_check import check_schema


def main(command: str, arguments: list[str]) -> int:
    options = build_server_parser(command).parse_args(arguments)
    if command == "write-deploy-files":
        return write_deploy_files(Path(options.folder))
    return _run_process(command, options)


def _run_process(command: str, options: Namespace) -> int:
    """Become the process, so that the supervisor's signals reach it directly."""
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    apply_address_options(options)
    check_settings()
    if command in {"web", "worker"}:
        _check_database()
    match command:
        case "prepare":
            from etcdpanel.up import prepare

            prepare.main(["database", "static"])
        case "web":
            _serve()
        case "scheduler":
            from etcdpanel import beat

            beat.main()
        case _:
            from etcdpanel import worker

            return worker.main()
    return 0


def _check_database() -> None:
    """Refuse a newer database. A process may start while its database is down."""
    from django.db import OperationalError, connection

    with (
        suppress(OperationalError),
        closing(connection),
        # Django warns of queries before its setup, which each process does itself.
        warnings.catch_warnings(action="ignore", category=RuntimeWarning),
    ):
        check_schema(connection)


def _serve() -> None:
    import uvicorn

    from etcdpanel import settings

    address = ("--host", settings.BIND, "--port", str(settings.PORT))
    # By default, uvicorn would import from the current folder.
    uvicorn.main([*UVICORN_ARGUMENTS, *address, "--app-dir", str(ROOT)])
