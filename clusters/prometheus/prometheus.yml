# Scrapes etcdpanel and the members of its clusters. Paths are relative to this file.
#
# Save the API token of a Viewer as etcdpanel.token, and replace 127.0.0.1:8000 if the
# panel has another address. The rules and the dashboard rely on the job names.

global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files:
  - etcdpanel.rules.yml
  - etcd.rules.yml

scrape_configs:
  - job_name: etcdpanel
    scheme: http
    authorization:
      type: Bearer
      credentials_file: etcdpanel.token
    static_configs:
      - targets: ["127.0.0.1:8000"]

  # The members of all clusters without TLS. Add &loopback=false to the URL if
  # Prometheus does not run on the panel's machine. Keep `type`: in service discovery,
  # some versions of Prometheus have no default for it.
  - job_name: etcdpanel-members
    http_sd_configs:
      - url: http://127.0.0.1:8000/api/v1/prometheus/targets/?scheme=http
        refresh_interval: 30s
        authorization:
          type: Bearer
          credentials_file: etcdpanel.token

  # Each cluster with TLS has its own CA, and so needs its own job. For the cluster
  # `shop`, `etcdpanel certificate issue shop prometheus` writes the three files.
  #
  # - job_name: etcdpanel-members-shop
  #   http_sd_configs:
  #     - url: http://127.0.0.1:8000/api/v1/prometheus/targets/?scheme=https&cluster=shop
  #       refresh_interval: 30s
  #       authorization:
  #         type: Bearer
  #         credentials_file: etcdpanel.token
  #   tls_config:
  #     ca_file: shop-prometheus/ca.crt
  #     cert_file: shop-prometheus/client.crt
  #     key_file: shop-prometheus/client.key
