ARG BASE_IMAGE
FROM $BASE_IMAGE
RUN apt-get update --option Acquire::Languages=none \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      --option Dpkg::Options::=--force-unsafe-io \
      curl dbus docker.io iproute2 iptables openssh-server procps sudo systemd systemd-sysv \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
COPY boot.sh prepare.sh docker.service /
RUN sh /prepare.sh && rm /prepare.sh
STOPSIGNAL SIGRTMIN+3
CMD ["sh", "/boot.sh"]
