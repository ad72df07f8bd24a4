"""`python -m tests.bench.page_paths`: print the pages of a `Fleet`'s panel as JSON.

A page is a route of the web interface that answers an Admin's GET with 200. Pages that
wait for a worker are left out, because none runs.
"""

import json
import logging
import os
import re
import sys
from logging.handlers import BufferingHandler

import django

_PARAMETER = re.compile(r"<(?:\w+:)?(\w+)>")


def list_pages() -> list[str]:
    from django.contrib.auth.models import User
    from django.test import Client

    from clusters.models import Operation
    from clusters.web.urls import urlpatterns

    user, client = User.objects.get(username="bench"), Client(SERVER_NAME="127.0.0.1")
    client.force_login(user, "django.contrib.auth.backends.ModelBackend")
    operation = Operation.objects.filter(cluster_name="fleet-0").first()
    values = {"member": "etcd1", "form": "compose", "user_id": user.pk}
    values["operation_id"] = operation and operation.pk

    def fill(route: str) -> str:
        known = values | {"name": "engine-0" if route[:6] == "hosts/" else "fleet-0"}
        return "/" + _PARAMETER.sub(lambda found: str(known.get(found[1])), route)

    unsent = BufferingHandler(sys.maxsize)
    logging.getLogger("clusters.actions.enqueue").addHandler(unsent)

    def is_page(path: str) -> bool:
        unsent.flush()
        return client.get(path).status_code == 200 and not unsent.buffer

    paths = dict.fromkeys(fill(str(each.pattern)) for each in urlpatterns)
    return list(filter(is_page, paths))


if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    django.setup()
    logging.getLogger().handlers = [logging.NullHandler()]
    json.dump(list_pages(), sys.stdout)
