# The panel in production: nginx with TLS, two web processes, two workers, the scheduler,
# PostgreSQL and Redis. It needs `.env` in this folder, and `etcdpanel.crt` and
# `etcdpanel.key` in TLS_FOLDER; the production guide has the steps.
name: etcdpanel-server

x-panel: &panel
  image: ${IMAGE:?set IMAGE in .env}
  env_file: .env
  environment:
    ETCDPANEL_HTTPS: "True"
    ETCDPANEL_TRUSTED_PROXIES: ${SUBNET:-10.214.0}.10
    # Workers are also on the networks of clusters, where a member may be called
    # postgres or redis, but cannot have a dot in its name.
    ETCDPANEL_DATABASE_URL: postgres://etcdpanel:${POSTGRES_PASSWORD:?}@postgres.etcdpanel/etcdpanel
    ETCDPANEL_REDIS_URL: redis://:${REDIS_PASSWORD:?}@redis.etcdpanel/0
    MALLOC_ARENA_MAX: "2"
  volumes: [home:/var/lib/etcdpanel]
  depends_on:
    prepare: {condition: service_completed_successfully}
    redis: {condition: service_healthy}
  security_opt: [no-new-privileges:true]
  cap_drop: [ALL]
  init: true
  restart: unless-stopped
  logging: &logging {driver: local}  # unlike the default, it rotates

x-web: &web
  <<: *panel
  command: [etcdpanel, web, --port, "8000"]
  healthcheck:
    test:
      - CMD
      - python
      - -c
      - from urllib.request import urlopen; urlopen("http://127.0.0.1:8000/healthz")
    interval: 5s
    timeout: 10s
    retries: 6
    start_period: 2m

services:
  nginx:
    image: ${NGINX_IMAGE:-nginx:stable}
    ports: ["80:80", "443:443"]
    networks:
      default: {ipv4_address: "${SUBNET:-10.214.0}.10"}
    volumes:
      - ./nginx/etcdpanel.conf:/etc/nginx/conf.d/default.conf:ro
      # Only a mounted folder shows a file that a renewal replaces. Without TLS_FOLDER, the
      # files are in this folder, whose other secrets nginx must not see.
      - ${TLS_FOLDER:-./etcdpanel.crt}:/tls/crt:ro
      - ${TLS_FOLDER:-./etcdpanel.key}:/tls/key:ro
    command:
      - sh
      - -ec
      - |
        ln -sf /tls/crt${TLS_FOLDER:+/etcdpanel.crt} /etc/nginx/etcdpanel.crt
        ln -sf /tls/key${TLS_FOLDER:+/etcdpanel.key} /etc/nginx/etcdpanel.key
        exec nginx -g 'daemon off;'
    configs:
      - {source: upstream, target: /etc/nginx/conf.d/upstream.conf}
    restart: unless-stopped
    logging: *logging

  web1:
    <<: *web
    networks:
      default: {ipv4_address: "${SUBNET:-10.214.0}.11"}

  web2:
    <<: *web
    networks:
      default: {ipv4_address: "${SUBNET:-10.214.0}.12"}

  worker:
    <<: *panel
    scale: 2
    # Starts as root to read the group of the socket, then runs as the panel's user.
    user: root
    cap_add: [SETUID, SETGID]
    command: [python, -m, etcdpanel.demote, etcdpanel, worker]
    volumes:
      - home:/var/lib/etcdpanel
      # Equivalent to root on this machine. Remove it if no member is to run here.
      - ${DOCKER_SOCKET:-/var/run/docker.sock}:/var/run/docker.sock
    stop_grace_period: 30s  # a worker needs up to 20 s to reach a safe point

  scheduler:
    <<: *panel
    command: [etcdpanel, scheduler]

  prepare:
    <<: *panel
    command: [etcdpanel, prepare]
    depends_on:
      postgres: {condition: service_healthy}
    restart: "no"

  postgres:
    image: ${POSTGRES_IMAGE:-postgres:15}
    environment:
      POSTGRES_USER: etcdpanel
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?}
    networks:
      default: {aliases: [postgres.etcdpanel]}
    volumes: [postgres:/var/lib/postgresql/data]
    healthcheck:
      # Over TCP: during initialization, the server listens on its socket only.
      test: [CMD, pg_isready, --quiet, --host, 127.0.0.1, --username, etcdpanel]
      interval: 5s
      timeout: 5s
      retries: 24
    restart: unless-stopped
    logging: *logging

  redis:
    image: ${REDIS_IMAGE:-redis:7}
    # A message survives a restart, and is refused rather than dropped.
    command: [redis-server, --appendonly, "yes", --maxmemory-policy, noeviction,
              --requirepass, "${REDIS_PASSWORD:?}"]
    environment:
      REDISCLI_AUTH: ${REDIS_PASSWORD:?}
    networks:
      default: {aliases: [redis.etcdpanel]}
    volumes: [redis:/data]
    healthcheck:
      test: [CMD-SHELL, redis-cli ping | grep -q PONG]
      interval: 5s
      timeout: 5s
      retries: 24
    restart: unless-stopped
    logging: *logging

configs:
  upstream:
    # By address, because nginx resolves names only when it starts. A stopped container
    # refuses no connection, so nginx must time out to try the other one.
    content: |
      proxy_connect_timeout 2s;
      upstream etcdpanel {
          zone etcdpanel 64k;
          server ${SUBNET:-10.214.0}.11:8000 max_fails=0;
          server ${SUBNET:-10.214.0}.12:8000 max_fails=0;
      }

networks:
  default:
    ipam:
      config:
        - subnet: ${SUBNET:-10.214.0}.0/24
          ip_range: ${SUBNET:-10.214.0}.128/25

volumes:
  home:
  postgres:
  redis:
