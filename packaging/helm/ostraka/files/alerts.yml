# Prometheus alert rules for Ostraka. Each cluster needs its own scrape job, whose name begins with
# "ostraka". `runbook` is the entry of the manual that says what to do.
# Most rules report the findings of `ostraka status`. The others watch trends and past events.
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
        expr: ostraka_health_findings{kind=~"no_quorum|no_leader"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader of the meta shard"
          runbook: docs/guides/troubleshooting.md#no-leader

      - alert: OstrakaShardsWithoutLeader
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="keyspace_unavailable"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Shards of {{ $labels.job }} have no leader"
          runbook: docs/guides/troubleshooting.md#shards-without-a-leader

      - alert: OstrakaShardsUnderReplicated
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="under_replicated"})
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Shards of {{ $labels.job }} have too few replicas"
          runbook: docs/guides/troubleshooting.md#under-replicated-shards

      - alert: OstrakaShardsShortOfBackups
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="short_of_backups"})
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
        expr: ostraka_health_findings{kind="disk_full"}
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
        expr: ostraka_health_findings{kind="disk_slow"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is too slow for it to lead"
          runbook: docs/guides/troubleshooting.md#disk-slow

      - alert: OstrakaDataDamaged
        expr: ostraka_health_findings{kind="data_damaged"} or increase(ostraka_scrub_damages_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found damaged data"
          runbook: docs/guides/troubleshooting.md#data-damaged

      - alert: OstrakaReplicasDiffer
        expr: ostraka_health_findings{kind="replicas_differ"}
        labels: {severity: critical}
        annotations:
          summary: "Replicas on {{ $labels.instance }} differ from the other replicas"
          runbook: docs/guides/troubleshooting.md#replicas-differ

      - alert: OstrakaReplicaRetained
        expr: ostraka_health_findings{kind="replica_retained"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} retains what may be the last replica of a shard"
          runbook: docs/guides/troubleshooting.md#replica-retained

      - alert: OstrakaClockWrong
        expr: ostraka_health_findings{kind="clock_wrong"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the majority"
          runbook: docs/guides/troubleshooting.md#clock-wrong

      - alert: OstrakaCertificateExpiring
        expr: ostraka_health_findings{kind="certificate_expiring"}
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
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="standby_failing"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Standby replication of {{ $labels.job }} reports an error"
          runbook: docs/guides/troubleshooting.md#standby-failing

      - alert: OstrakaStandbyLagging
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="standby_lagging"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The standby of {{ $labels.job }} is over a minute behind"
          runbook: docs/guides/troubleshooting.md#standby-lagging

      - alert: OstrakaSiteLagging
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="site_failing"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A keyspace of {{ $labels.job }} is over a minute behind another site"
          runbook: docs/guides/troubleshooting.md#site-lagging

      - alert: OstrakaAntiEntropyStalled
        expr: ostraka_health_findings{kind="repair_stalled"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A leaderless keyspace on {{ $labels.instance }} is not being repaired"
          runbook: docs/guides/troubleshooting.md#anti-entropy-stalled

      - alert: OstrakaBackupTooOld
        expr: max by (job, kind, subject) (ostraka_health_findings{kind="backup_too_old"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is too old"
          runbook: docs/guides/troubleshooting.md#backup-too-old

      - alert: OstrakaBackupsFailing
        expr: ostraka_health_findings{kind="backups_failing"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The scheduled backups of {{ $labels.instance }} keep failing"
          runbook: docs/guides/troubleshooting.md#backups-failing

      - alert: OstrakaStoreDown
        expr: ostraka_health_findings{kind="store_unavailable"}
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

      # Every finding that has no rule above. It keeps the finding's severity.
      - alert: OstrakaUnhealthy
        expr: max by (job, kind, subject, severity) (ostraka_health_findings{severity!="info", kind!~"no_quorum|no_leader|keyspace_unavailable|under_replicated|short_of_backups|disk_full|disk_slow|replicas_differ|replica_retained|clock_wrong|certificate_expiring|standby_failing|standby_lagging|site_failing|repair_stalled|backup_too_old|backups_failing|store_unavailable|data_damaged"})
        for: 2m
        annotations:
          summary: "{{ $labels.job }} reports {{ $labels.kind }} {{ $labels.subject }}"
          runbook: docs/guides/troubleshooting.md#other-findings
