"""Django's `runserver`, serving the ASGI application, which live pages need."""

import os
import socket
import sys
from importlib import import_module
from pathlib import Path
from typing import Any

import uvicorn
from django.conf import settings  # noqa: TID251 (the address and the worker's command)
from django.contrib.auth import get_user_model
from django.contrib.staticfiles.management.commands import runserver
from django.core.management.commands.runserver import naiveip_re
from django.db import connection
from django.utils import autoreload

from etcdpanel import env
from etcdpanel import home as panel_home
from etcdpanel.installation import ROOT, STARTED_BY_VARIABLE
from etcdpanel.invocation import format_invocation
from etcdpanel.up import listener, worker_broker
from etcdpanel.up.console import LaunchError, print_error, say
from etcdpanel.up.schema_check import is_migrated


def prepare_environment(arguments: list[str]) -> None:
    """Provide what the settings read. Call it before they are loaded."""
    parser = Command().create_parser(Path(sys.argv[0]).name, "runserver")
    options, _ = parser.parse_known_args(arguments)
    if options.use_ipv6:
        os.environ["ETCDPANEL_BIND"] = "::1"
    if given := naiveip_re.match(options.addrport or ""):
        os.environ["ETCDPANEL_PORT"] = given["port"]
        if host := (given["addr"] or "").strip("[]"):
            os.environ["ETCDPANEL_BIND"] = "0.0.0.0" if host == "0" else host  # noqa: S104 (as asked)
    os.environ[STARTED_BY_VARIABLE] = "runserver"
    home = panel_home.from_environment()
    home.create()
    if not env.has_secret("ETCDPANEL_REDIS_URL"):
        worker_broker.reserve_address(home)


class Command(runserver.Command):
    """Under WSGI, Django would send a stream of logs or keys only once it has ended."""

    def run(self, **options: Any) -> None:
        autoreload.autoreload_started.connect(_watch_files)
        super().run(**options)

    def inner_run(self, *_: Any, **options: Any) -> None:
        autoreload.raise_last_exception()
        if not options["skip_checks"]:
            self.check(display_num_errors=True)
        missing = _prepare_database()
        # It collects the static files, and serves them with or without DEBUG.
        application = import_module("etcdpanel.asgi").application
        with _listen() as server_socket:
            _print_banner(missing)
            config = uvicorn.Config(
                application,
                log_config=None,
                proxy_headers=False,  # etcdpanel/asgi.py decides whom to trust
                server_header=False,
                lifespan="off",
                ws="none",
                timeout_graceful_shutdown=2,
            )
            try:
                uvicorn.Server(config).run(sockets=[server_socket])
            except KeyboardInterrupt:
                return


def _watch_files(sender: autoreload.BaseReloader, **_: Any) -> None:
    """Also reload for static files, and if the worker's broker got another port."""
    sender.watch_dir(ROOT / "clusters/static", "**/*")
    sender.extra_files.add(panel_home.from_environment().broker_url)


def _prepare_database() -> list[str]:
    """Add the default hosts, and return the commands that the database still needs."""
    from clusters.models import Host

    try:
        if not is_migrated(connection):
            return ["migrate", "createsuperuser"]
        Host.make_first()
        return [] if get_user_model().objects.exists() else ["createsuperuser"]
    finally:
        connection.close()


def _listen() -> socket.socket:
    try:
        return listener.listen(settings.BIND, settings.PORT, command="runserver")
    except LaunchError as error:
        print_error(error.full_message())
        os._exit(error.code)  # the reloader's thread would keep the process alive


def _print_banner(missing: list[str]) -> None:
    address = listener.local_url(settings.BIND, settings.PORT)
    say(f"Starting development server at {address}/")
    for command in missing:
        say(f"  Before you log in, run: {format_invocation(command)}")
    say(f"  It needs a worker. In another terminal: {settings.PANEL_WORKER_COMMAND}")
    say("Quit the server with CONTROL-C.")
