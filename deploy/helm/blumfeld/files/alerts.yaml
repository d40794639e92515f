# Generated from deploy/monitoring/alerts.yaml by `go test ./broker/metrics -run TestChartAlerts -rewrite`. Do not edit.
# Alert rules for Prometheus; see docs/operations/monitoring.md#alerts. All nodes of a cluster must have the same label `job`.
groups:
  - name: blumfeld-nodes
    rules:
      - alert: BlumfeldNodeDown
        expr: up == 0 and on (job, instance) last_over_time(blumfeld_node_info[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: "Start the node. If it is running, check the password and certificate in the scrape configuration."
      - alert: BlumfeldClusterDown # works even if the nodes changed addresses or are no longer scrape targets
        expr: group by (job) (last_over_time(blumfeld_node_info[1d])) unless on (job) blumfeld_node_info
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No node in {{ $labels.job }} is reporting metrics."
          description: "Start the nodes. If they are running, /readyz shows what they are waiting for."
      - alert: BlumfeldClusterUnwell
        expr: max by (job, kind) (blumfeld_cluster_problems) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Cluster {{ $labels.job }} is unhealthy: {{ $labels.kind }}."
          description: "Run blumfeld cluster status for the affected resources and the remedy."
      - alert: BlumfeldNoActiveController
        expr: max by (job) (blumfeld_cluster_active_controller_id) < 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node in {{ $labels.job }} reports an active controller."
          description: "Leader election and topic creation are unavailable. Start a majority of the voters."
      - alert: BlumfeldVoterDown
        expr: min by (job, voter) (blumfeld_voter_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Voter {{ $labels.voter }} is not responding to the active controller."
          description: "The cluster requires a majority of its voters. Start this voter before another fails."
      - alert: BlumfeldControllerUnstable
        expr: sum by (job) (increase(blumfeld_controller_elections_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "The active controller of {{ $labels.job }} is changing frequently."
          description: "Check the voters for slow disks, process pauses or packet loss."
      - alert: BlumfeldBrokerFenced
        expr: max by (job, broker) (blumfeld_cluster_broker_fenced) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.broker }} is fenced."
          description: "The broker is down, cannot reach the controller, or has a full disk. See blumfeld cluster status."
      - alert: BlumfeldNodeCertificateNotRenewed
        expr: blumfeld_node_certificate_expiry_timestamp_seconds - time() < 50 * 86400
        labels: { severity: warning }
        annotations:
          summary: "Node certificate renewal on {{ $labels.instance }} is ten days overdue."
          description: "Renewal requires a reachable voter and synchronized clocks. See the node's log."
  - name: blumfeld-partitions
    rules:
      - alert: BlumfeldOfflinePartitions
        expr: max by (job) (blumfeld_cluster_offline_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
          description: "These partitions are unavailable for reads and writes. Run blumfeld cluster status to list them and their brokers."
      - alert: BlumfeldBelowMinISR
        expr: sum by (job) (blumfeld_under_min_isr_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are rejecting writes with acks=all."
          description: "These partitions have fewer in-sync replicas than min.insync.replicas. Bring the missing brokers back online."
      - alert: BlumfeldUnderReplicated
        expr: sum by (job) (blumfeld_under_replicated_partitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} are under-replicated."
          description: "blumfeld_follower_lag_records shows which broker is behind."
      - alert: BlumfeldISRUnstable
        expr: sum by (job) (increase(blumfeld_isr_shrinks_total[10m])) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Replicas of {{ $labels.job }} keep dropping out of the ISR."
          description: "Unless brokers are being restarted, a follower is too slow or its network is unreliable."
      - alert: BlumfeldUncleanElection
        # Unclean elections often occur at startup, before the first scrape, where increase() would miss them.
        expr: >-
          blumfeld_unclean_leader_elections_total > 0
          unless (blumfeld_unclean_leader_elections_total == blumfeld_unclean_leader_elections_total offset 15m
          and on (job, instance) resets(blumfeld_unclean_leader_elections_total[15m]) == 0)
        labels: { severity: critical }
        annotations:
          summary: "An out-of-sync replica on {{ $labels.instance }} was elected leader."
          description: "Acknowledged records may have been lost. See the active controller's log for the affected partition."
  - name: blumfeld-disks
    rules:
      - alert: BlumfeldLogDirOffline
        expr: blumfeld_log_dir_offline == 1
        labels: { severity: critical }
        annotations:
          summary: "Log directory {{ $labels.dir }} on {{ $labels.instance }} is offline."
          description: "Repair or replace the disk, and restart the broker."
      - alert: BlumfeldDiskAlmostFull
        expr: blumfeld_log_dir_free_bytes / blumfeld_log_dir_capacity_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk for {{ $labels.dir }} on {{ $labels.instance }} has only {{ $value | humanizePercentage }} free space."
          description: "Reduce retention, reassign partitions, or expand the disk."
      - alert: BlumfeldSlowFlushes
        expr: histogram_quantile(0.99, rate(blumfeld_log_flush_duration_seconds_bucket[10m])) > 2.5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Flushes to {{ $labels.dir }} on {{ $labels.instance }} take {{ $value | humanizeDuration }}."
          description: "The disk is overloaded, or about to fail."
      - alert: BlumfeldUncleanableLogs
        expr: blumfeld_cleaner_uncleanable_logs > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has stopped compacting {{ $value }} logs."
          description: "These logs will grow without bound. See the broker log for the corrupt records."
      - alert: BlumfeldCleanerStuck
        expr: blumfeld_cleaner_waiting_logs > 0 and on (job, instance) sum by (job, instance) (increase(blumfeld_cleaner_runs_total[1h])) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The log cleaner on {{ $labels.instance }} has pending work but is not completing any compactions."
          description: "Check free disk space, log.cleaner.threads and log.cleaner.io.max.bytes.per.second."
      - alert: BlumfeldUploadsLag
        expr: max by (job, instance) (blumfeld_tier_upload_overdue_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Tiered storage uploads from {{ $labels.instance }} are {{ $value | humanizeDuration }} overdue."
          description: "Records that have not been uploaded are accumulating on local disk. Run blumfeld cluster status for the object store error."
      - alert: BlumfeldMirrorStopped
        expr: max by (job, mirror) (blumfeld_mirror_stopped_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Mirror {{ $labels.mirror }} has stopped copying {{ $value }} partitions."
          description: "Records already copied are kept. Run blumfeld mirror status for the cause, then resync or force-promote the partitions."
      - alert: BlumfeldMirrorSilent
        expr: max by (job, mirror) (blumfeld_mirror_silence_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Part of mirror {{ $labels.mirror }} has had no response from the source cluster for {{ $value | humanizeDuration }}."
          description: "The actual lag is unknown. Run blumfeld mirror status for the error."
  - name: blumfeld-clients
    rules:
      - alert: BlumfeldRequestsFail
        expr: >-
          sum by (job, instance, api) (rate(blumfeld_request_errors_total{error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR|REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS|NOT_ENOUGH_REPLICAS_AFTER_APPEND|COORDINATOR_NOT_AVAILABLE"}[5m]))
          / rate(blumfeld_request_duration_seconds_count[5m]) > 0.01
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.api }} requests to {{ $labels.instance }} are failing."
          description: "Only server-side errors are counted. See blumfeld_request_errors_total for the error codes."
      - alert: BlumfeldSlowProduce
        expr: histogram_quantile(0.99, rate(blumfeld_request_duration_seconds_bucket{api="Produce"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The p99 produce latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}."
          description: "With acks=all a write waits for the slowest follower: see blumfeld_follower_lag_seconds."
      - alert: BlumfeldClientsThrottled
        expr: sum by (job, api) (rate(blumfeld_throttled_seconds_total[5m])) > 0.1
        for: 30m
        labels: { severity: info }
        annotations:
          summary: "Quotas are persistently throttling {{ $labels.api }} requests in {{ $labels.job }}."
          description: "If that is not intended, raise the quota."
      - alert: BlumfeldFailedLogins
        expr: rate(blumfeld_failed_logins_total[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Authentication is failing repeatedly on listener {{ $labels.listener }} of {{ $labels.instance }}."
          description: "A client has an outdated password or certificate, or someone is guessing passwords. See the node's log for client addresses."
      - alert: BlumfeldCertificateExpires
        expr: blumfeld_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate for listener {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: "Replace the keystore files. The node reloads them without a restart."
  - name: blumfeld-groups
    rules:
      - alert: BlumfeldGroupStalled
        # A queue whose records are all waiting for their due time is not stalled.
        expr: >-
          delta(blumfeld_group_lag_records[10m]) > 0
          and changes(blumfeld_group_committed_offsets[10m]) == 0
          and on (job, group) blumfeld_group_members > 0
          unless on (job, group, topic) (
            sum by (job, group, topic) (blumfeld_queue_records{state="waiting"}) > 0
            and sum by (job, group, topic) (blumfeld_queue_records{state=~"ready|in-flight"}) == 0
            and sum by (job, group, topic) (blumfeld_queue_retrying_records) == 0
          )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} has members but is not committing offsets for {{ $labels.topic }}."
          description: "New records are arriving, but the consumers are stuck or failing. See blumfeld group describe."
      - alert: BlumfeldGroupFallsBehind
        expr: >-
          blumfeld_group_lag_records > 10000
          and deriv(blumfeld_group_lag_records[15m]) > 0
          and changes(blumfeld_group_committed_offsets[15m]) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanize }} records behind on {{ $labels.topic }}, and its lag is growing."
          description: "Add consumers or increase their throughput before retention deletes unread records."
      - alert: BlumfeldGroupRebalancing
        expr: max by (job, group) (blumfeld_group_state{state=~"PreparingRebalance|CompletingRebalance|Assigning|Reconciling"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} is stuck rebalancing."
          description: "Members are crashing, or take longer than max.poll.interval.ms to process records."
      - alert: BlumfeldOldTransaction
        expr: blumfeld_oldest_transaction_age_seconds > 20 * 60
        labels: { severity: warning }
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}."
          description: "The transaction is blocking read_committed consumers. See blumfeld cluster transactions."
      - alert: BlumfeldDeadLettersLost
        expr: increase(blumfeld_share_lost_dead_letters_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Share groups on {{ $labels.instance }} discarded records without writing them to the dead letter topic."
          description: "See the broker log for the write error."
      - alert: BlumfeldQueueKeyStuck
        expr: max by (job, group, topic) (blumfeld_queue_oldest_blocker_age_seconds) > 15 * 60
        labels: { severity: warning }
        annotations:
          summary: "A record of {{ $labels.topic }} has blocked its key in group {{ $labels.group }} for {{ $value | humanizeDuration }}."
          description: "Later records with that key are not delivered. Run blumfeld group describe for the offset and the key."
      - alert: BlumfeldQueueWindowFull
        # A hot key's window has room for a moment after each acknowledgement.
        expr: sum by (job, group, topic) (max_over_time(blumfeld_queue_full_windows{cause!="none"}[3m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A full window keeps records of {{ $labels.topic }} from the members of group {{ $labels.group }}."
          description: "Run blumfeld doctor for the cause and the remedy."
      - alert: BlumfeldQueueRecordsDeleted
        expr: increase(blumfeld_queue_deleted_records_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Records on {{ $labels.instance }} were deleted before a queue had finished them."
          description: "Retention must cover the delay, the backoff and the backlog. Run blumfeld doctor --since 1h for the group and topic."
