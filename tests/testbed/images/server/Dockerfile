# A machine with the Debian packages of docs/guides/production.md, as apt leaves them.
# Machines reach no mirror.
ARG BASE_IMAGE
FROM $BASE_IMAGE
RUN apt-get update --option Acquire::Languages=none \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      --option Dpkg::Options::=--force-unsafe-io nginx postgresql redis-server \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/*
