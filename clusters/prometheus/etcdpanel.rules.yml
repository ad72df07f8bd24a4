# Alerts on the panel's /metrics, which the job `etcdpanel` scrapes.

groups:
  # The panel may be unable to report these itself.
  - name: etcdpanel
    rules:
      - alert: EtcdpanelDown
        expr: up{job="etcdpanel"} == 0 or absent(up{job="etcdpanel"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Prometheus cannot scrape etcdpanel.
          description: >-
            Clusters keep serving, but may get no checks, snapshots or alerts. Check
            that the panel runs and that the API token has not expired.

      - alert: EtcdpanelComponentDown
        expr: etcdpanel_component_up == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A component of etcdpanel is down: {{ $labels.component }}."
          description: >-
            Clusters keep serving. The panel's pages say what does not work, and what to
            do.

      - alert: EtcdpanelAlertsNotEvaluated
        expr: time() - etcdpanel_alerts_last_evaluation_timestamp_seconds > 120
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: etcdpanel does not evaluate its alert rules.
          description: It sends no notifications. Check that the panel's worker runs.

      - alert: EtcdpanelChecksOverdue
        # Most operations suspend the health checks of their cluster.
        expr: |
          count without (cluster) (
            etcdpanel_cluster_last_check_age_seconds > 60
            unless on (cluster) etcdpanel_cluster_operation{state!="failed"}
          )
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "Clusters without a recent health check: {{ $value }}."
          description: Check that the panel's worker runs and is not overloaded.

      - alert: EtcdpanelNotificationsFailing
        expr: etcdpanel_notification_channel_failing == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: etcdpanel cannot send to the channel {{ $labels.channel }}.
          description: The channel's delivery log in the panel has the error.

  # These repeat the panel's own alerts, for teams that route all through Alertmanager.
  - name: etcdpanel-clusters
    rules:
      - alert: EtcdpanelClusterNoQuorum
        expr: etcdpanel_cluster_has_quorum == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.cluster }} has no quorum."
          description: >-
            It refuses writes. Start the members that are down, or recover the cluster
            in the panel.

      - alert: EtcdpanelClusterUnreachable
        expr: |
          etcdpanel_cluster_state{state="unreachable"} == 1
          or on (cluster) etcdpanel_cluster_issue{code="host_unreachable"}
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: No member of {{ $labels.cluster }} answers the panel.
          description: >-
            It may still serve its clients. Check the panel's connection, then the
            members.

      - alert: EtcdpanelClusterRefusesWrites
        expr: etcdpanel_cluster_issue{code=~"no_space|corrupt"}
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.cluster }} refuses writes: {{ $labels.code }}."
          description: etcd has raised an alarm. The cluster's page has the next step.

      - alert: EtcdpanelClusterDataAtRisk
        expr: etcdpanel_cluster_issue{code=~"differs|data_removed|data_anew"}
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The data of {{ $labels.cluster }} is at risk: {{ $labels.code }}."
          description: >-
            Members differ or have lost data. Read the cluster's page before you restart
            any of them.

      - alert: EtcdpanelMemberDown
        expr: |
          etcdpanel_member_serving == 0
          unless on (cluster, member) etcdpanel_member_stopped
          unless on (cluster) etcdpanel_cluster_has_quorum == 0
          unless on (cluster) etcdpanel_cluster_operation{state="running", kind!~"snapshot|prove"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.cluster }} is not serving."
          description: The cluster's Members tab has the cause and the next step.

      - alert: EtcdpanelTooFewVoters
        expr: etcdpanel_cluster_issue{code="fewer_voters"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }} has fewer voters than it should."
          description: Add the missing members, or accept the size on the cluster's page.

      - alert: EtcdpanelQuotaNearlyFull
        expr: |
          etcdpanel_cluster_database_size_bytes / etcdpanel_cluster_database_quota_bytes > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster }} uses {{ $value | humanizePercentage }} of its quota."
          description: Compact and defragment the cluster, or raise its quota.

      - alert: EtcdpanelHostDown
        expr: |
          etcdpanel_host_usable == 0 and etcdpanel_host_members > 0
          unless on (host) (
            count by (host) (etcdpanel_member_info and on (cluster, member) etcdpanel_member_stopped)
            >= max by (host) (etcdpanel_host_members)
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The panel cannot use the host {{ $labels.host }}, which has members.
          description: The host's page has the cause.

      - alert: EtcdpanelHostDiskNearlyFull
        expr: |
          1 - etcdpanel_host_disk_free_bytes / etcdpanel_host_disk_size_bytes > 0.9
          and etcdpanel_host_members > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.host }} is {{ $value | humanizePercentage }} full.
          description: Members stop when it is full. Free space, or drain the host.

      - alert: EtcdpanelBackupOverdue
        expr: etcdpanel_cluster_warning{code="backup_overdue"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The scheduled snapshot of {{ $labels.cluster }} is overdue.
          description: Take a snapshot now. If that fails, the operation says why.

      - alert: EtcdpanelBackupVerificationFailed
        expr: etcdpanel_cluster_alerts_firing{rule="backup_verification_failed"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A snapshot of {{ $labels.cluster }} failed its test restore.
          description: Take another snapshot and verify it.

      - alert: EtcdpanelDrillFailed
        expr: |
          etcdpanel_cluster_last_drill_passed == 0
          and on (cluster) etcdpanel_cluster_warning{code="drill_failed"}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The recovery drill of {{ $labels.cluster }} from {{ $labels.destination }} failed.
          description: The cluster's Backups tab has the cause and the next step.

      - alert: EtcdpanelDrillOverdue
        expr: etcdpanel_cluster_warning{code="drill_overdue"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The weekly recovery drill of {{ $labels.cluster }} is overdue.
          description: Run the drill now. If it cannot start, the error says why.

      - alert: EtcdpanelDestinationFailing
        expr: etcdpanel_destination_failing == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The backup destination {{ $labels.destination }} is failing.
          description: New snapshots are not copied to it. Its page has the error.

      - alert: EtcdpanelCertificateExpiring
        expr: |
          etcdpanel_cluster_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A {{ $labels.kind }} certificate of {{ $labels.cluster }} expires within 30 days.
          description: New connections fail once it has expired. See the Security tab.

      - alert: EtcdpanelOperationFailed
        expr: etcdpanel_cluster_operation{state="failed"}
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The operation {{ $labels.kind }} on {{ $labels.cluster }} failed.
          description: Retry or dismiss it on the Activity page.

      - alert: EtcdpanelOperationPaused
        expr: etcdpanel_cluster_operation{state="paused"}
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The operation {{ $labels.kind }} on {{ $labels.cluster }} is still paused.
          description: It blocks repairs and scheduled snapshots. Resume or cancel it.
