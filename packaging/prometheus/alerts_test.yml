# Run with: promtool test rules alerts_test.yml
# In each test, only the instance "broken" must fire, and not before the rule's `for` has passed.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: OstrakaNodeDown
    interval: 1m
    input_series:
      - series: 'up{job="ostraka-other", instance="healthy"}'
        values: 1+0x40
      - series: 'up{job="ostraka", instance="broken"}'
        values: 0+0x40
    alert_rule_test:
      - {eval_time: 1m, alertname: OstrakaNodeDown}
      - eval_time: 8m
        alertname: OstrakaNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken}
            exp_annotations:
              summary: Prometheus cannot scrape broken
              runbook: docs/guides/troubleshooting.md#node-down

  - name: OstrakaNoLeader
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="no_quorum"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 0m, alertname: OstrakaNoLeader}
      - eval_time: 2m
        alertname: OstrakaNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken, kind: no_quorum}
            exp_annotations:
              summary: broken knows no leader of the meta shard
              runbook: docs/guides/troubleshooting.md#no-leader

  - name: OstrakaShardsWithoutLeader
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="keyspace_unavailable"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 1m, alertname: OstrakaShardsWithoutLeader}
      - eval_time: 3m
        alertname: OstrakaShardsWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, kind: keyspace_unavailable}
            exp_annotations:
              summary: Shards of ostraka have no leader
              runbook: docs/guides/troubleshooting.md#shards-without-a-leader

  - name: OstrakaShardsUnderReplicated
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="under_replicated"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 14m, alertname: OstrakaShardsUnderReplicated}
      - eval_time: 16m
        alertname: OstrakaShardsUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, kind: under_replicated}
            exp_annotations:
              summary: Shards of ostraka have too few replicas
              runbook: docs/guides/troubleshooting.md#under-replicated-shards

  - name: OstrakaShardsShortOfBackups
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="short_of_backups"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 4m, alertname: OstrakaShardsShortOfBackups}
      - eval_time: 6m
        alertname: OstrakaShardsShortOfBackups
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, kind: short_of_backups}
            exp_annotations:
              summary: Shards of ostraka have too few in-sync backups
              runbook: docs/guides/troubleshooting.md#shards-short-of-backups

  - name: OstrakaWritesLost
    interval: 1m
    input_series:
      - series: 'ostraka_lost_writes_total{job="ostraka-other", instance="healthy"}'
        values: 7+0x40
      - series: 'ostraka_lost_writes_total{job="ostraka", instance="broken"}'
        values: 7+1x40
    alert_rule_test:
      - eval_time: 6m
        alertname: OstrakaWritesLost
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken}
            exp_annotations:
              summary: A failover lost writes that broken had acknowledged
              runbook: docs/guides/troubleshooting.md#lost-writes

  - name: OstrakaDiskFull
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="disk_full"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 0m, alertname: OstrakaDiskFull}
      - eval_time: 2m
        alertname: OstrakaDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken, kind: disk_full}
            exp_annotations:
              summary: The disk of broken is full
              runbook: docs/guides/troubleshooting.md#disk-full

  - name: OstrakaDiskFillingUp
    interval: 1m
    input_series:
      - series: 'ostraka_disk_free_bytes{job="ostraka-other", instance="healthy"}'
        values: 100000-100x40
      - series: 'ostraka_disk_free_bytes{job="ostraka", instance="broken"}'
        values: 100000-500x40
    alert_rule_test:
      - {eval_time: 29m, alertname: OstrakaDiskFillingUp}
      - eval_time: 36m
        alertname: OstrakaDiskFillingUp
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken}
            exp_annotations:
              summary: The disk of broken will be full within six hours
              runbook: docs/guides/troubleshooting.md#disk-filling-up

  - name: OstrakaDiskSlow
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="disk_slow"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 4m, alertname: OstrakaDiskSlow}
      - eval_time: 6m
        alertname: OstrakaDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken, kind: disk_slow}
            exp_annotations:
              summary: The disk of broken is too slow for it to lead
              runbook: docs/guides/troubleshooting.md#disk-slow

  - name: OstrakaDataDamaged
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="data_damaged"}'
        values: 1+0x40
    alert_rule_test:
      - eval_time: 1m
        alertname: OstrakaDataDamaged
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken, kind: data_damaged}
            exp_annotations:
              summary: broken has found damaged data
              runbook: docs/guides/troubleshooting.md#data-damaged

  - name: OstrakaDataDamaged by ostraka_scrub_damages_total
    interval: 1m
    input_series:
      - series: 'ostraka_scrub_damages_total{job="ostraka-other", instance="healthy"}'
        values: 3+0x40
      - series: 'ostraka_scrub_damages_total{job="ostraka", instance="broken"}'
        values: 3+1x40
    alert_rule_test:
      - eval_time: 6m
        alertname: OstrakaDataDamaged
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken}
            exp_annotations:
              summary: broken has found damaged data
              runbook: docs/guides/troubleshooting.md#data-damaged

  - name: OstrakaReplicasDiffer
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="replicas_differ"}'
        values: 1+0x40
    alert_rule_test:
      - eval_time: 1m
        alertname: OstrakaReplicasDiffer
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken, kind: replicas_differ}
            exp_annotations:
              summary: Replicas on broken differ from the other replicas
              runbook: docs/guides/troubleshooting.md#replicas-differ

  - name: OstrakaReplicaRetained
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="replica_retained"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 14m, alertname: OstrakaReplicaRetained}
      - eval_time: 16m
        alertname: OstrakaReplicaRetained
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken, kind: replica_retained}
            exp_annotations:
              summary: broken retains what may be the last replica of a shard
              runbook: docs/guides/troubleshooting.md#replica-retained

  - name: OstrakaClockWrong
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="clock_wrong"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 4m, alertname: OstrakaClockWrong}
      - eval_time: 6m
        alertname: OstrakaClockWrong
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken, kind: clock_wrong}
            exp_annotations:
              summary: The clock of broken differs from the majority
              runbook: docs/guides/troubleshooting.md#clock-wrong

  - name: OstrakaCertificateExpiring
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="certificate_expiring"}'
        values: 1+0x40
    alert_rule_test:
      - eval_time: 1m
        alertname: OstrakaCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken, kind: certificate_expiring}
            exp_annotations:
              summary: The certificate of broken expires within 30 days
              runbook: docs/guides/troubleshooting.md#certificate-expiring

  - name: OstrakaOverloaded
    interval: 1m
    input_series:
      - series: 'ostraka_router_busy_total{job="ostraka-other", instance="healthy"}'
        values: 50+0x40
      - series: 'ostraka_router_busy_total{job="ostraka", instance="broken"}'
        values: 50+10x40
    alert_rule_test:
      - {eval_time: 9m, alertname: OstrakaOverloaded}
      - eval_time: 16m
        alertname: OstrakaOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken}
            exp_annotations:
              summary: broken keeps rejecting requests with BUSY
              runbook: docs/guides/troubleshooting.md#overloaded

  - name: OstrakaEventLoopSaturated
    interval: 1m
    input_series:
      - series: 'ostraka_reactor_busy_seconds_total{job="ostraka-other", instance="healthy"}'
        values: 0+40x40
      - series: 'ostraka_reactor_busy_seconds_total{job="ostraka", instance="broken"}'
        values: 0+58x40
    alert_rule_test:
      - {eval_time: 14m, alertname: OstrakaEventLoopSaturated}
      - eval_time: 21m
        alertname: OstrakaEventLoopSaturated
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken}
            exp_annotations:
              summary: An event loop of broken is saturated
              runbook: docs/guides/troubleshooting.md#event-loop-saturated

  - name: OstrakaStandbyFailing
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="standby_failing"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 4m, alertname: OstrakaStandbyFailing}
      - eval_time: 6m
        alertname: OstrakaStandbyFailing
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, kind: standby_failing}
            exp_annotations:
              summary: Standby replication of ostraka reports an error
              runbook: docs/guides/troubleshooting.md#standby-failing

  - name: OstrakaStandbyLagging
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="standby_lagging"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 9m, alertname: OstrakaStandbyLagging}
      - eval_time: 11m
        alertname: OstrakaStandbyLagging
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, kind: standby_lagging}
            exp_annotations:
              summary: The standby of ostraka is over a minute behind
              runbook: docs/guides/troubleshooting.md#standby-lagging

  - name: OstrakaSiteLagging
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="site_failing"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 9m, alertname: OstrakaSiteLagging}
      - eval_time: 11m
        alertname: OstrakaSiteLagging
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, kind: site_failing}
            exp_annotations:
              summary: A keyspace of ostraka is over a minute behind another site
              runbook: docs/guides/troubleshooting.md#site-lagging

  - name: OstrakaAntiEntropyStalled
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="repair_stalled"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 9m, alertname: OstrakaAntiEntropyStalled}
      - eval_time: 11m
        alertname: OstrakaAntiEntropyStalled
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken, kind: repair_stalled}
            exp_annotations:
              summary: A leaderless keyspace on broken is not being repaired
              runbook: docs/guides/troubleshooting.md#anti-entropy-stalled

  - name: OstrakaBackupTooOld
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="backup_too_old"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 9m, alertname: OstrakaBackupTooOld}
      - eval_time: 11m
        alertname: OstrakaBackupTooOld
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, kind: backup_too_old}
            exp_annotations:
              summary: The last backup of ostraka is too old
              runbook: docs/guides/troubleshooting.md#backup-too-old

  - name: OstrakaBackupsFailing
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="backups_failing"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 29m, alertname: OstrakaBackupsFailing}
      - eval_time: 31m
        alertname: OstrakaBackupsFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: ostraka, instance: broken, kind: backups_failing}
            exp_annotations:
              summary: The scheduled backups of broken keep failing
              runbook: docs/guides/troubleshooting.md#backups-failing

  - name: OstrakaStoreDown
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", instance="healthy", kind="placement"}'
        values: 1+0x40
      - series: 'ostraka_health_findings{job="ostraka", instance="broken", kind="store_unavailable"}'
        values: 1+0x40
    alert_rule_test:
      - {eval_time: 1m, alertname: OstrakaStoreDown}
      - eval_time: 3m
        alertname: OstrakaStoreDown
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken, kind: store_unavailable}
            exp_annotations:
              summary: broken cannot use an object store
              runbook: docs/guides/troubleshooting.md#object-store-down

  - name: OstrakaTableDamaged
    interval: 1m
    input_series:
      - series: 'ostraka_tables_damaged{job="ostraka", instance="healthy"}'
        values: 0+0x5
      - series: 'ostraka_tables_damaged{job="ostraka", instance="broken"}'
        values: 1+0x5
    alert_rule_test:
      - {eval_time: 1m, alertname: OstrakaTableDamaged}
      - eval_time: 3m
        alertname: OstrakaTableDamaged
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, instance: broken}
            exp_annotations:
              summary: broken has found a missing or damaged table
              runbook: docs/guides/troubleshooting.md#damaged-table

  - name: OstrakaUnhealthy
    interval: 1m
    input_series:
      - series: 'ostraka_health_findings{job="ostraka", kind="placement", severity="info"}'
        values: 1+0x5
      - series: 'ostraka_health_findings{job="ostraka", kind="disk_full", severity="critical"}'
        values: 1+0x5
      - series: 'ostraka_health_findings{job="ostraka", kind="keyspace_full", severity="critical", subject="jobs"}'
        values: 1+0x5
    alert_rule_test:
      - {eval_time: 1m, alertname: OstrakaUnhealthy}
      - eval_time: 3m
        alertname: OstrakaUnhealthy
        exp_alerts:
          - exp_labels: {severity: critical, job: ostraka, kind: keyspace_full, subject: jobs}
            exp_annotations:
              summary: ostraka reports keyspace_full jobs
              runbook: docs/guides/troubleshooting.md#other-findings
