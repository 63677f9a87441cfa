# Prometheus alert rules for Ostraka. Each cluster needs its own scrape job, whose name begins with
# "ostraka". `runbook` is the entry of the manual that says what to do.
groups:
  - name: ostraka
    rules:
      - alert: OstrakaNodeDown
        expr: up{job=~"ostraka.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          runbook: docs/guides/troubleshooting.md#node-down

      - alert: OstrakaNoLeader
        expr: ostraka_leader_known == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader of the meta shard"
          runbook: docs/guides/troubleshooting.md#no-leader

      - alert: OstrakaShardsWithoutLeader
        expr: max by (job) (ostraka_shards_without_leader) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Shards of {{ $labels.job }} have no leader"
          runbook: docs/guides/troubleshooting.md#shards-without-a-leader

      - alert: OstrakaShardsUnderReplicated
        expr: max by (job) (ostraka_shards_under_replicated) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Shards of {{ $labels.job }} have too few replicas"
          runbook: docs/guides/troubleshooting.md#under-replicated-shards

      - alert: OstrakaShardsShortOfBackups
        expr: max by (job) (ostraka_shards_short_of_backups) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Shards of {{ $labels.job }} have too few in-sync backups"
          runbook: docs/guides/troubleshooting.md#shards-short-of-backups

      - alert: OstrakaWritesLost
        expr: increase(ostraka_lost_writes_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A failover lost writes that {{ $labels.instance }} had acknowledged"
          runbook: docs/guides/troubleshooting.md#lost-writes

      - alert: OstrakaDiskFull
        expr: ostraka_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          runbook: docs/guides/troubleshooting.md#disk-full

      - alert: OstrakaDiskFillingUp
        expr: predict_linear(ostraka_disk_free_bytes[1h], 6 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within six hours"
          runbook: docs/guides/troubleshooting.md#disk-filling-up

      - alert: OstrakaDiskSlow
        expr: ostraka_disk_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is too slow for it to lead"
          runbook: docs/guides/troubleshooting.md#disk-slow

      - alert: OstrakaDataDamaged
        expr: ostraka_data_damaged == 1 or increase(ostraka_scrub_damages_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damaged data"
          runbook: docs/guides/troubleshooting.md#data-damaged

      - alert: OstrakaReplicasDiffer
        expr: ostraka_replicas_diverged > 0 or ostraka_replicas_disputed > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas on {{ $labels.instance }} differ from the other replicas"
          runbook: docs/guides/troubleshooting.md#replicas-differ

      - alert: OstrakaReplicaRetained
        expr: ostraka_replicas_kept > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} retains what may be the last replica of a shard"
          runbook: docs/guides/troubleshooting.md#replica-retained

      - alert: OstrakaClockWrong
        expr: ostraka_clock_fenced == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the majority"
          runbook: docs/guides/troubleshooting.md#clock-wrong

      - alert: OstrakaCertificateExpiring
        expr: ostraka_tls_certificate_end_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within 30 days"
          runbook: docs/guides/troubleshooting.md#certificate-expiring

      - alert: OstrakaOverloaded
        expr: rate(ostraka_router_busy_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting requests with BUSY"
          runbook: docs/guides/troubleshooting.md#overloaded

      - alert: OstrakaEventLoopSaturated
        expr: rate(ostraka_reactor_busy_seconds_total[5m]) > 0.9
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "An event loop of {{ $labels.instance }} is saturated"
          runbook: docs/guides/troubleshooting.md#event-loop-saturated

      - alert: OstrakaStandbyFailing
        expr: ostraka_standby_error == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Standby replication of {{ $labels.job }} reports an error"
          runbook: docs/guides/troubleshooting.md#standby-failing

      - alert: OstrakaStandbyLagging
        expr: ostraka_standby_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The standby of {{ $labels.job }} is over a minute behind"
          runbook: docs/guides/troubleshooting.md#standby-lagging

      - alert: OstrakaSiteLagging
        expr: ostraka_site_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A keyspace of {{ $labels.job }} is over a minute behind another site"
          runbook: docs/guides/troubleshooting.md#site-lagging

      - alert: OstrakaAntiEntropyStalled
        expr: ostraka_leaderless_unrepaired_seconds > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A leaderless keyspace on {{ $labels.instance }} is not being repaired"
          runbook: docs/guides/troubleshooting.md#anti-entropy-stalled

      - alert: OstrakaBackupTooOld
        expr: time() - max by (job) (ostraka_backup_last_timestamp_seconds) > 2 * max by (job) (ostraka_backup_interval_seconds) + 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is too old"
          runbook: docs/guides/troubleshooting.md#backup-too-old

      - alert: OstrakaBackupsFailing
        expr: increase(ostraka_backup_scheduled_failures_total[15m]) > 0 and increase(ostraka_backup_scheduled_total[15m]) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The scheduled backups of {{ $labels.instance }} keep failing"
          runbook: docs/guides/troubleshooting.md#backups-failing

      - alert: OstrakaStoreDown
        expr: ostraka_store_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use an object store"
          runbook: docs/guides/troubleshooting.md#object-store-down

      - alert: OstrakaTableDamaged
        expr: ostraka_tables_damaged > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a missing or damaged table"
          runbook: docs/guides/troubleshooting.md#damaged-table
