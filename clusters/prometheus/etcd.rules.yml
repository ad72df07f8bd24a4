# Alerts on the members' own /metrics, from the jobs whose names begin with
# `etcdpanel-members`. They need no running panel. Where etcd's monitoring mixin has a
# rule for the same series, they use its threshold.

groups:
  - name: etcd
    rules:
      - alert: EtcdMemberNotScraped
        expr: |
          up{job=~"etcdpanel-members.*"} == 0
          unless on (cluster, member) etcdpanel_member_stopped
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape {{ $labels.member }} of {{ $labels.cluster }}.
          description: >-
            If the panel shows it as serving, check the route to it and the client
            certificate of the job.

      - alert: EtcdMajorityDown
        # If the panel sees a quorum, only the scrapes fail: see EtcdMemberNotScraped.
        expr: |
          avg by (cluster) (up{job=~"etcdpanel-members.*"}) <= 0.5
          unless on (cluster) etcdpanel_cluster_has_quorum == 1
          unless on (cluster) etcdpanel_cluster_state{state=~"creating|deleting|stopped"} == 1
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: No majority of {{ $labels.cluster }} answers Prometheus.
          description: If these members are down, the cluster has no quorum. Start them.

      - alert: EtcdNoLeader
        expr: etcd_server_has_leader{job=~"etcdpanel-members.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }} has no leader."
          description: It refuses writes. Check the other members and the network.

      - alert: EtcdFrequentElections
        expr: |
          max by (cluster) (
            increase(etcd_server_leader_changes_seen_total{job=~"etcdpanel-members.*"}[15m])
          ) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }} changed its leader 4 or more times in 15 minutes."
          description: Look for a slow disk, a slow peer link or a lack of CPU time.

      - alert: EtcdProposalsFailing
        expr: rate(etcd_server_proposals_failed_total{job=~"etcdpanel-members.*"}[15m]) > 5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Proposals fail on {{ $labels.member }} of {{ $labels.cluster }}.
          description: Writes time out. Look for elections or a lost quorum.

      - alert: EtcdSlowFsync
        expr: |
          histogram_quantile(0.99,
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"etcdpanel-members.*"}[5m])
          ) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Slow disk on {{ $labels.member }} of {{ $labels.cluster }}: the p99 of fsync is over 0.5 s."
          description: Every write waits for it. Stop other disk load, or move the member.

      - alert: EtcdVerySlowFsync
        expr: |
          histogram_quantile(0.99,
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"etcdpanel-members.*"}[5m])
          ) > 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Slow disk on {{ $labels.member }} of {{ $labels.cluster }}: the p99 of fsync is over 1 s."
          description: That is enough to cause elections. Move the member to a faster disk.

      - alert: EtcdSlowCommit
        expr: |
          histogram_quantile(0.99,
            rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~"etcdpanel-members.*"}[5m])
          ) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Slow disk on {{ $labels.member }} of {{ $labels.cluster }}: the p99 of commits is over 0.25 s."
          description: Stop other disk load, defragment the member, or move it.

      - alert: EtcdSlowPeerLink
        expr: |
          histogram_quantile(0.99,
            rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~"etcdpanel-members.*"}[5m])
          ) > 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The link from {{ $labels.member }} of {{ $labels.cluster }} to the member {{ $labels.To }} is slow.
          description: The p99 of round trips is over 0.15 s. Check the network.

      - alert: EtcdPeerSendsFailing
        expr: |
          rate(etcd_network_peer_sent_failures_total{job=~"etcdpanel-members.*"}[2m]) > 0.01
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }} cannot send to the member {{ $labels.To }}."
          description: That member is down, or its peer port is blocked.

      - alert: EtcdQuotaAlmostFull
        # A negative quota is disabled.
        expr: |
          etcd_mvcc_db_total_size_in_bytes{job=~"etcdpanel-members.*"}
          / (etcd_server_quota_backend_bytes > 0) > 0.95
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }} uses {{ $value | humanizePercentage }} of its quota."
          description: >-
            etcd refuses writes at the quota. Compact and defragment the cluster, or
            raise its quota.

      - alert: EtcdQuotaFillingFast
        expr: |
          predict_linear(etcd_mvcc_db_total_size_in_bytes{job=~"etcdpanel-members.*"}[4h], 4 * 3600)
          > (etcd_server_quota_backend_bytes > 0)
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }} will reach its quota within 4 hours."
          description: Find the writer with etcdpanel cluster analyze, and check that compaction runs.

      - alert: EtcdDatabaseFragmented
        expr: |
          etcd_mvcc_db_total_size_in_use_in_bytes{job=~"etcdpanel-members.*"}
          / etcd_mvcc_db_total_size_in_bytes < 0.5
          and etcd_mvcc_db_total_size_in_use_in_bytes > 100 * 1024 * 1024
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Over half of the database of {{ $labels.member }} of {{ $labels.cluster }} is unused.
          description: Unused space counts toward the quota. Defragment the cluster.

      - alert: EtcdCompactionStalled
        # A day allows for long retention periods.
        expr: |
          changes(etcd_debugging_mvcc_compact_revision{job=~"etcdpanel-members.*"}[1d]) == 0
          and etcd_debugging_mvcc_current_revision - etcd_debugging_mvcc_current_revision offset 1d > 10000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }} has not compacted for a day."
          description: Old revisions fill the database. Set auto_compaction_retention.

      # Streams are left out: a watch often ends as Unavailable when its client exits.
      # So are learners, which refuse most methods, and MemberPromote, which fails until a learner has caught up.
      - alert: EtcdRequestsFailing
        expr: |
          sum by (cluster, member, grpc_method) (rate(grpc_server_handled_total{
            job=~"etcdpanel-members.*", grpc_type="unary", grpc_method!="MemberPromote",
            grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"
          }[5m]))
          / sum by (cluster, member, grpc_method) (rate(grpc_server_handled_total{
            job=~"etcdpanel-members.*", grpc_type="unary"
          }[5m])) > 0.01
          unless on (cluster, member) max_over_time(etcd_server_is_learner{job=~"etcdpanel-members.*"}[5m]) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Over 1% of {{ $labels.grpc_method }} requests fail on {{ $labels.member }} of {{ $labels.cluster }}.
          description: The member's log has the errors.

      - alert: EtcdManyRequestsFailing
        expr: |
          sum by (cluster, member, grpc_method) (rate(grpc_server_handled_total{
            job=~"etcdpanel-members.*", grpc_type="unary", grpc_method!="MemberPromote",
            grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"
          }[5m]))
          / sum by (cluster, member, grpc_method) (rate(grpc_server_handled_total{
            job=~"etcdpanel-members.*", grpc_type="unary"
          }[5m])) > 0.05
          unless on (cluster, member) max_over_time(etcd_server_is_learner{job=~"etcdpanel-members.*"}[5m]) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Over 5% of {{ $labels.grpc_method }} requests fail on {{ $labels.member }} of {{ $labels.cluster }}.
          description: The member's log has the errors.

      - alert: EtcdSlowRequests
        # etcd has this histogram only with the option metrics=extensive.
        expr: |
          histogram_quantile(0.99, sum by (cluster, member, grpc_method, le) (
            rate(grpc_server_handling_seconds_bucket{
              job=~"etcdpanel-members.*", grpc_type="unary", grpc_method!="Defragment"
            }[5m])
          )) > 0.15
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.grpc_method }} requests are slow on {{ $labels.member }} of {{ $labels.cluster }}."
          description: Their p99 is over 0.15 s. Look for a slow disk or large ranges.
