# A starting set of alerts for Torc. Each is explained, with its remedy, in docs/operating/runbook.md.
groups:
  - name: torc
    rules:
      # Write amplification: bytes written to disk per byte written to the commit log.
      - record: torc:write_amplification:ratio1h
        expr: >-
          (rate(torc_log_written_bytes_total[1h]) + rate(torc_flushed_bytes_total[1h]) + rate(torc_compacted_bytes_total[1h]))
          / (rate(torc_log_written_bytes_total[1h]) > 0)

      - alert: TorcDown
        expr: up{job="torc"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} is not responding to scrapes'

      - alert: TorcNotReady
        expr: torc_ready == 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} is running, but is not ready to serve as a ring member'

      - alert: TorcMemberDown
        expr: min by (member) (torc_ring_member_up) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'member {{ $labels.member }} is considered down by at least one other member'

      - alert: TorcDataCentreDown
        # At least half of the reporting nodes must agree. Ends with a fence, which drops the data centre's replicas.
        expr: avg by (job, dc) (torc_ring_domain_up{zone=""} and torc_ring_domain_replicas > 0) <= 0.5
        for: 1m
        labels: { severity: page }
        annotations:
          summary: 'data centre {{ $labels.dc }} is unreachable: if it is lost, see torc dc fence'

      - alert: TorcMajorityAtRisk
        expr: max by (job, dc, zone) (torc_ring_domain_partitions_at_risk) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: 'losing {{ $labels.dc }}{{ with $labels.zone }}/{{ . }}{{ end }} would leave {{ $value }} partitions without a majority'

      - alert: TorcNoLeader
        expr: max by (instance) (torc_leader_partitions{role="none"}) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} partitions of {{ $labels.instance }} have no leader: commands on their keys fail'

      - alert: TorcKeysInDoubt
        expr: max by (instance) (torc_cross_slot_keys_in_doubt + torc_cross_slot_partitions_in_doubt) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} has keys in doubt: unfinished commands across slots keep them locked'

      - alert: TorcDiskFull
        # Rejected writes count too, because on a nearly full disk the gauge can flip between scrapes. A node that has
        # just started is judged by its totals, because increase() misses errors from before the first scrape.
        expr: >-
          max by (instance) (torc_disk_full) == 1
          or sum by (instance) (increase(torc_errors_total{code="DISKFULL"}[5m])) > 0
          or sum by (instance) (increase(torc_batches_refused_total[5m])) > 0
          or sum by (instance) (torc_errors_total{code="DISKFULL"} + on (instance) torc_batches_refused_total) > 0
          and on (instance) time() - torc_start_time_seconds < 300
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} refuses writes: its disk is full'

      - alert: TorcDamage
        # A read of damaged data fails immediately, but the range is only marked when a compaction or the scrub reaches
        # it. The last clause covers a node that has just started, as in TorcDiskFull.
        expr: >-
          max by (instance) (torc_damaged_ranges) > 0
          or sum by (instance) (increase(torc_errors_total{code=~"DAMAGED|IOERR"}[10m])) > 0
          or sum by (instance) (torc_errors_total{code=~"DAMAGED|IOERR"}) > 0
          and on (instance) time() - torc_start_time_seconds < 600
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} has data that it cannot read'

      - alert: TorcRequestsFail
        expr: >-
          sum by (instance) (rate(torc_ring_requests_total{outcome!~"answered|applied"}[5m]))
          / sum by (instance) (rate(torc_ring_requests_total[5m])) > 0.01
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests of {{ $labels.instance }} are failing'

      - alert: TorcJobsFail
        expr: increase(torc_jobs_total{outcome="failed"}[10m]) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: 'background {{ $labels.kind }} jobs are failing on {{ $labels.instance }}'

      - alert: TorcWritesSlowed
        expr: torc_write_pressure_ratio > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} is throttling writes: flushes or compactions are behind'

      - alert: TorcSyncSlow
        expr: histogram_quantile(0.99, rate(torc_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: 'p99 log sync latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}'

      - alert: TorcSyncStuck
        expr: torc_log_sync_pending_seconds >= 1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} has been waiting {{ $value | humanizeDuration }} for a log sync'

      - alert: TorcEventLoopLate
        expr: histogram_quantile(0.99, rate(torc_event_loop_lag_seconds_bucket[5m])) > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'p99 event loop lag on {{ $labels.instance }} is above 250 ms'

      - alert: TorcSeatsFilling
        expr: torc_ring_filling_seats > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} is still rebuilding {{ $value }} replicas, which cannot vote yet'

      - alert: TorcFollowerBehind
        # Excludes members that are down, which TorcMemberDown covers.
        expr: >-
          max by (member) (torc_leader_behind_partitions) > 0
          and on (member) min by (member) (torc_ring_member_up) == 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: 'member {{ $labels.member }} is not catching up with its leaders'

      - alert: TorcLeadersChange
        expr: sum(increase(torc_leader_terms_total[15m])) > 5 * sum(torc_leader_partitions{role="leads"})
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'partition leaders keep changing: nodes are overloaded, or cannot reach each other'

      - alert: TorcPeerQueueLong
        expr: torc_ring_peer_queue_bytes > 33554432
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'the send queue from {{ $labels.instance }} to {{ $labels.member }} is above 32 MiB'

      - alert: TorcReplicasDiffer
        expr: increase(torc_tree_comparisons_total{verdict="differs"}[1h]) > 0
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} found a follower whose records differ from its own'

      - alert: TorcMemoryShort
        expr: torc_memory_over_budget_bytes > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} needs more than its memory budget'

      - alert: TorcConnectionsNearLimit
        expr: torc_connections / torc_connections_limit > 0.9
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} is close to its connection limit'

      - alert: TorcCertificateExpires
        expr: torc_tls_days_left < 14
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'the {{ $labels.of }} of {{ $labels.instance }} expires in {{ $value }} days'

      # Not every member hears of every backup. Nodes that were never backed up report 0.
      - alert: TorcBackupOld
        expr: >-
          time() - max by (job) (torc_last_backup_timestamp_seconds > 0) > 26 * 3600
          unless time() - max by (job) (torc_last_recovery_point_timestamp_seconds > 0) < 26 * 3600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'the last backup of {{ $labels.job }} is more than 26 hours old'

      # After 26 hours TorcBackupOld takes over, so that a return to nightly backups ends this alert.
      - alert: TorcRecoveryPointOld
        expr: (time() - max by (job) (torc_last_recovery_point_timestamp_seconds > 0) > 120) < 26 * 3600
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: 'the newest recovery point of {{ $labels.job }} is {{ $value | humanizeDuration }} old'

      - alert: TorcSaveFailed
        expr: max by (instance) (torc_save_failed) == 1
        labels: { severity: ticket }
        annotations:
          summary: 'the last SAVE or BGSAVE on {{ $labels.instance }} failed, so its backup may be stale'

      - alert: TorcDataLost
        expr: max by (instance) (torc_lost_partitions) > 0 or max by (instance) (torc_lost_keys) > 0
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} reports lost data'
