"""Run a command next to a real name server for one zone.

    python name_server.py BEHAVIOR ZONE_FILE COMMAND …

BEHAVIOR is "answers", "servfail" or "silent".

Run it in a private network namespace: it listens on 127.0.0.1:53. It needs only
dnspython and exits with the command's exit code.
"""

import socketserver
import subprocess
import sys
import threading
from pathlib import Path

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.zone

ORIGIN = "ex.test."


class QueryHandler(socketserver.BaseRequestHandler):
    """Handler that answers one UDP query from the zone."""

    zone: dns.zone.Zone
    behavior = "answers"

    def handle(self) -> None:
        packet, socket = self.request
        if self.behavior == "silent":
            return
        query = dns.message.from_wire(packet)
        (question,) = query.question
        answer = dns.message.make_response(query)
        answer.flags |= dns.flags.AA
        found = self._find(question.name, question.rdtype)
        if self.behavior == "servfail":
            answer.set_rcode(dns.rcode.SERVFAIL)
        elif found is not None:
            answer.answer.append(found)
        elif not self._exists(question.name):
            answer.set_rcode(dns.rcode.NXDOMAIN)
        socket.sendto(answer.to_wire(), self.client_address)

    def _find(self, name, kind):
        if not self._exists(name):
            return None
        return self.zone.get_rrset(name, kind)

    def _exists(self, name) -> bool:
        return (
            name.is_subdomain(self.zone.origin) and self.zone.get_node(name) is not None
        )


def main(behavior: str, zone_file: str, *command: str) -> int:
    QueryHandler.behavior = behavior
    text = f"@ 60 IN SOA ns hostmaster 1 60 60 60 60\n{Path(zone_file).read_text()}"
    QueryHandler.zone = dns.zone.from_text(
        text, ORIGIN, relativize=False, check_origin=False
    )
    server = socketserver.ThreadingUDPServer(("127.0.0.1", 53), QueryHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return subprocess.call(command)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
