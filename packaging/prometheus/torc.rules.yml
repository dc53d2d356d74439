# Alerts for Torc, to begin with. What each means and what to do: docs/operating/runbook.md.
groups:
  - name: torc
    rules:
      # What writing costs: bytes that reach the disk for each byte of the log.
      - record: torc:write_amplification:ratio1h
        expr: >-
          (rate(torc_log_written_bytes_total[1h]) + rate(torc_flushed_bytes_total[1h]) + rate(torc_compacted_bytes_total[1h]))
          / (rate(torc_log_written_bytes_total[1h]) > 0)

      - alert: TorcDown
        expr: up{job="torc"} == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} does not answer a scrape'

      - alert: TorcNotReady
        expr: torc_ready == 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} runs, and the ring has not taken it in'

      - alert: TorcMemberDown
        expr: min by (member) (torc_ring_member_up) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'member {{ $labels.member }} is held down by at least one other'

      - alert: TorcNoLeader
        expr: max by (instance) (torc_leader_partitions{role="none"}) > 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} partitions of {{ $labels.instance }} have no leader: commands on their keys fail'

      - alert: TorcDiskFull
        # The refusals, too: a disk with hardly any room is full and not full again within a second. Of a node that has just begun all of
        # them count: some may be older than its first scrape, and then nothing rises.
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
        # A read that meets damage is answered at once; the range is marked when a compaction or the scrub comes by. The last line is
        # for a node that has just begun, as with the full disk.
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
          summary: '{{ $value | humanizePercentage }} of the requests of {{ $labels.instance }} are not carried out'

      - alert: TorcJobsFail
        expr: increase(torc_jobs_total{outcome="failed"}[10m]) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.kind }} fails on {{ $labels.instance }}'

      - alert: TorcWritesSlowed
        expr: torc_write_pressure_ratio > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} slows its writers: flushes or compactions are behind'

      - alert: TorcSyncSlow
        expr: histogram_quantile(0.99, rate(torc_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: 'one sync in a hundred takes {{ $value | humanizeDuration }} on {{ $labels.instance }}'

      - alert: TorcEventLoopLate
        expr: histogram_quantile(0.99, rate(torc_event_loop_lag_seconds_bucket[5m])) > 0.25
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'clients of {{ $labels.instance }} wait for its event loop'

      - alert: TorcSeatsFilling
        expr: torc_ring_filling_seats > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} is still being filled: {{ $value }} of its replicas do not vote'

      - alert: TorcFollowerBehind
        # Of a member that is down there is another alert.
        expr: >-
          max by (member) (torc_leader_behind_partitions) > 0
          and on (member) min by (member) (torc_ring_member_up) == 1
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: 'member {{ $labels.member }} does not catch up with its leaders'

      - alert: TorcLeadersChange
        expr: sum(increase(torc_leader_terms_total[15m])) > 5 * sum(torc_leader_partitions{role="leads"})
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'partitions change their leaders again and again: nodes are too busy, or cannot hear each other'

      - alert: TorcPeerQueueLong
        expr: torc_ring_peer_queue_bytes > 33554432
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'what {{ $labels.instance }} sends to {{ $labels.member }} piles up'

      - alert: TorcReplicasDiffer
        expr: increase(torc_tree_comparisons_total{verdict="differs"}[1h]) > 0
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} has found a follower with other records'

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
          summary: '{{ $labels.instance }} will soon turn clients away'

      - alert: TorcCertificateExpires
        expr: torc_tls_days_left < 14
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'the {{ $labels.of }} of {{ $labels.instance }} expires in {{ $value }} days'
