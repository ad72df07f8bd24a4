"""Submit a change to a cluster through the REST API and wait for it."""


def submit_and_wait(driven, method, path, body=None):
    status, answer = driven.ask(method, path, body)
    assert status == 202, answer
    return driven.succeeded(answer["operation"])


def endpoints(driven, name):
    return [row["endpoint"] for row in driven.members(name)]
