"""Configuration files of the CoreDNS server that the panel runs for a cluster."""

from clusters.core.discovery.dns import Zone, zone_lines

TTL = 30
# Default of earlier panel versions; a lost server is recreated from it without a pull.
OLD_DNS_IMAGE = "coredns/coredns:1.14.0"
COREFILE_PATH = "/etc/coredns/Corefile"
ZONE_PATH = "/etc/coredns/zone"


def corefile(domain: str, zone_path: str = ZONE_PATH) -> str:
    """Return a Corefile that serves the domain and forwards all other queries.

    The server's container does not use itself as resolver. Its /etc/resolv.conf leads
    to the engine and then to the machine, so queries cannot loop.
    """
    return (
        f"{domain}:53 {{\n"
        f"    file {zone_path}\n"
        "    errors\n"
        "}\n"
        ".:53 {\n"
        "    forward . /etc/resolv.conf\n"
        "    errors\n"
        "}\n"
    )


def zone_file(zone: Zone, serial: int, dns_address: str) -> str:
    """Return the zone file, with an NS name that no member can have."""
    domain, name_server = f"{zone.domain}.", f"ns.dns.{zone.domain}."
    timers = f"{serial} 3600 600 86400 {TTL}"
    lines = (
        f"{domain} {TTL} IN SOA {name_server} hostmaster.{domain} {timers}",
        f"{domain} {TTL} IN NS {name_server}",
        f"{name_server} {TTL} IN A {dns_address}",
        *zone_lines(zone, TTL),
    )
    return "".join(f"{line}\n" for line in lines)
