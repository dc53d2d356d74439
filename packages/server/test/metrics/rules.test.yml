# What `promtool test rules` plays to the alerts, and which of them have to go off.
rule_files: [../../../../packaging/prometheus/torc.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'torc_ring_member_up{job="torc", instance="a", member="n1"}'
        values: '1x30'
      - series: 'torc_ring_member_up{job="torc", instance="a", member="n2"}'
        values: '1x10 0x20'
      - series: 'torc_ring_member_up{job="torc", instance="a", member="n3"}'
        values: '1x30'
      - series: 'torc_leader_partitions{job="torc", instance="a", role="none"}'
        values: '0x4 7x25'
      - series: 'torc_leader_partitions{job="torc", instance="a", role="leads"}'
        values: '10x30'
      - series: 'torc_leader_terms_total{job="torc", instance="a"}'
        values: '10x10 10+20x20'
      - series: 'torc_leader_behind_partitions{job="torc", instance="a", member="n2"}'
        values: '0x10 5x20'
      - series: 'torc_leader_behind_partitions{job="torc", instance="a", member="n3"}'
        values: '0x4 3x25'
      - series: 'torc_jobs_total{job="torc", instance="a", kind="flush", outcome="failed"}'
        values: '0x5 1+1x25'
      - series: 'torc_jobs_total{job="torc", instance="a", kind="flush", outcome="done"}'
        values: '0+5x30'
      - series: 'torc_ring_requests_total{job="torc", instance="a", request="read", outcome="answered"}'
        values: '0+960x30'
      - series: 'torc_ring_requests_total{job="torc", instance="a", request="write", outcome="unavailable"}'
        values: '0+40x30'
      - series: 'torc_disk_full{job="torc", instance="a"}'
        values: '0x30'
      - series: 'torc_errors_total{job="torc", instance="a", code="DISKFULL"}'
        values: '0x15 0+10x15'
      - series: 'torc_log_written_bytes_total{job="torc", instance="a"}'
        values: '0+1000x90'
      - series: 'torc_flushed_bytes_total{job="torc", instance="a"}'
        values: '0+1000x90'
      - series: 'torc_compacted_bytes_total{job="torc", instance="a"}'
        values: '0+2000x90'
    promql_expr_test:
      - expr: torc:write_amplification:ratio1h
        eval_time: 80m
        exp_samples:
          - labels: 'torc:write_amplification:ratio1h{job="torc", instance="a"}'
            value: 4
    alert_rule_test:
      - eval_time: 14m
        alertname: TorcDiskFull
      - eval_time: 20m
        alertname: TorcDiskFull
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: 'a refuses writes: its disk is full'
      - eval_time: 10m
        alertname: TorcMemberDown
      - eval_time: 20m
        alertname: TorcMemberDown
        exp_alerts:
          - exp_labels: { severity: page, member: n2 }
            exp_annotations:
              summary: 'member n2 is considered down by at least one other member'
      - eval_time: 4m
        alertname: TorcNoLeader
      - eval_time: 12m
        alertname: TorcNoLeader
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: '7 partitions of a have no leader: commands on their keys fail'
      - eval_time: 19m
        alertname: TorcFollowerBehind
      - eval_time: 25m
        alertname: TorcFollowerBehind
        exp_alerts:
          - exp_labels: { severity: ticket, member: n3 }
            exp_annotations:
              summary: 'member n3 is not catching up with its leaders'
      - eval_time: 10m
        alertname: TorcLeadersChange
      - eval_time: 29m
        alertname: TorcLeadersChange
        exp_alerts:
          - exp_labels: { severity: ticket }
            exp_annotations:
              summary: 'partition leaders keep changing: nodes are overloaded, or cannot reach each other'
      - eval_time: 25m
        alertname: TorcJobsFail
        exp_alerts:
          - exp_labels: { severity: ticket, job: torc, instance: a, kind: flush, outcome: failed }
            exp_annotations:
              summary: 'background flush jobs are failing on a'
      - eval_time: 20m
        alertname: TorcRequestsFail
        exp_alerts:
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: '4% of the requests of a are failing'
  # A node that met damage and a full disk before it was first scraped: nothing ever rises.
  - interval: 1m
    input_series:
      - series: 'torc_start_time_seconds{job="torc", instance="b"}'
        values: '0x60'
      - series: 'torc_errors_total{job="torc", instance="b", code="DAMAGED"}'
        values: '1x60'
      - series: 'torc_errors_total{job="torc", instance="b", code="DISKFULL"}'
        values: '0x60'
      - series: 'torc_batches_refused_total{job="torc", instance="b"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 3m
        alertname: TorcDiskFull
        exp_alerts:
          - exp_labels: { severity: page, instance: b }
            exp_annotations:
              summary: 'b refuses writes: its disk is full'
      - eval_time: 8m
        alertname: TorcDamage
        exp_alerts:
          - exp_labels: { severity: page, instance: b }
            exp_annotations:
              summary: 'b has data that it cannot read'
      - eval_time: 30m
        alertname: TorcDiskFull
      - eval_time: 30m
        alertname: TorcDamage
  - interval: 1m
    input_series:
      - series: 'torc_last_backup_timestamp_seconds{job="stale", instance="a"}'
        values: '60x1600'
      - series: 'torc_last_backup_timestamp_seconds{job="fresh", instance="a"}'
        values: '60x1600'
      - series: 'torc_last_backup_timestamp_seconds{job="fresh", instance="b"}'
        values: '60x1440 86400x159'
      - series: 'torc_last_backup_timestamp_seconds{job="never", instance="a"}'
        values: '0x1600'
      - { series: 'torc_last_recovery_point_timestamp_seconds{job="never", instance="a"}', values: '0x1600' }
      - { series: 'torc_last_recovery_point_timestamp_seconds{job="stale", instance="a"}', values: '60x1600' }
      - { series: 'torc_last_backup_timestamp_seconds{job="followed", instance="a"}', values: '60x1600' }
      - { series: 'torc_last_recovery_point_timestamp_seconds{job="followed", instance="a"}', values: '0+60x1600' }
    alert_rule_test:
      - eval_time: 11m
        alertname: TorcRecoveryPointOld
        exp_alerts:
          - exp_labels: { job: stale, severity: ticket }
            exp_annotations: { summary: 'the newest recovery point of stale is 10m 0s old' }
      - eval_time: 1590m
        alertname: TorcRecoveryPointOld
      - eval_time: 1590m
        alertname: TorcBackupOld
        exp_alerts:
          - exp_labels: { job: stale, severity: ticket }
            exp_annotations: { summary: 'the last backup of stale is more than 26 hours old' }

  - name: keys or partitions that stay in doubt raise an alert, and a failover does not
    interval: 1m
    input_series:
      - { series: 'torc_cross_slot_keys_in_doubt{instance="a"}', values: '0 4 0 0 2 2 2 0 0 0 0' }
      - { series: 'torc_cross_slot_partitions_in_doubt{instance="a"}', values: '0x7 1 1 1' }
    alert_rule_test:
      - eval_time: 1m
        alertname: TorcKeysInDoubt
      - eval_time: 6m
        alertname: TorcKeysInDoubt
        exp_alerts: &in-doubt
          - exp_labels: { severity: page, instance: a }
            exp_annotations:
              summary: 'a has keys in doubt: unfinished commands across slots keep them locked'
      - eval_time: 10m
        alertname: TorcKeysInDoubt
        exp_alerts: *in-doubt

  - name: one isolated node does not raise an alert for a data centre
    interval: 1m
    input_series:
      - { series: 'torc_ring_domain_up{dc="east", instance="a"}', values: '0x10' }
      - { series: 'torc_ring_domain_replicas{dc="east", instance="a"}', values: '8x10' }
      - { series: 'torc_ring_domain_up{dc="east", instance="b"}', values: '1x10' }
      - { series: 'torc_ring_domain_replicas{dc="east", instance="b"}', values: '8x10' }
      - { series: 'torc_ring_domain_up{dc="east", instance="c"}', values: '1x10' }
      - { series: 'torc_ring_domain_replicas{dc="east", instance="c"}', values: '8x10' }
    alert_rule_test:
      - eval_time: 5m
        alertname: TorcDataCentreDown

  - name: a lost data centre raises an alert until it is fenced, and a zone with a majority after an hour
    interval: 1m
    input_series:
      - { series: 'torc_ring_domain_up{dc="east"}', values: '1 0x20' }
      - { series: 'torc_ring_domain_replicas{dc="east"}', values: '8x10 0x10' }
      - { series: 'torc_ring_domain_up{dc="west", zone="b"}', values: '0x20' }
      - { series: 'torc_ring_domain_replicas{dc="west", zone="b"}', values: '4x20' }
      - { series: 'torc_ring_domain_partitions_at_risk{dc="west", zone="a"}', values: '4x70' }
      - { series: 'torc_ring_domain_partitions_at_risk{dc="west", zone="b"}', values: '0x50 4x20' }
    alert_rule_test:
      - eval_time: 5m
        alertname: TorcDataCentreDown
        exp_alerts:
          - exp_labels: { severity: page, dc: east }
            exp_annotations: { summary: 'data centre east is unreachable: if it is lost, see torc dc fence' }
      - eval_time: 15m
        alertname: TorcDataCentreDown
      - eval_time: 65m
        alertname: TorcMajorityAtRisk
        exp_alerts:
          - exp_labels: { severity: ticket, dc: west, zone: a }
            exp_annotations: { summary: 'losing west/a would leave 4 partitions without a majority' }

  - name: a failed save and a lost only replica raise alerts on their node, until they are resolved
    interval: 1m
    input_series:
      - { series: 'torc_save_failed{instance="a"}', values: '0x2 1x4 0x4' }
      - { series: 'torc_save_failed{instance="b"}', values: '0x12' }
      - { series: 'torc_lost_partitions{instance="a"}', values: '0x12' }
      - { series: 'torc_lost_partitions{instance="b"}', values: '0x2 21x4 0x4' }
    alert_rule_test:
      - eval_time: 3m
        alertname: TorcSaveFailed
        exp_alerts:
          - exp_labels: { severity: ticket, instance: a }
            exp_annotations: { summary: 'the last SAVE or BGSAVE on a failed, so its backup may be stale' }
      - eval_time: 3m
        alertname: TorcDataLost
        exp_alerts:
          - exp_labels: { severity: page, instance: b }
            exp_annotations: { summary: 'b reports lost data' }
      - eval_time: 10m
        alertname: TorcSaveFailed
      - eval_time: 10m
        alertname: TorcDataLost
