# Alert rules for Prometheus; see docs/operations/monitoring.md#alerts. All nodes of a cluster must have the same label `job`.
groups:
  - name: blumfeld-nodes
    rules:
      - alert: BlumfeldNodeDown
        expr: up == 0 and on (job, instance) last_over_time(blumfeld_node_info[1d])
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot read the metrics of {{ $labels.instance }}."
          description: "Start the node. If it runs, check the password and the certificate of the scrape."
      - alert: BlumfeldClusterDown # also if the nodes have new addresses, or are no targets any more
        expr: group by (job) (last_over_time(blumfeld_node_info[1d])) unless on (job) blumfeld_node_info
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} has metrics."
          description: "Start the nodes. If they run, /readyz says what they wait for."
      - alert: BlumfeldClusterUnwell
        expr: max by (job, kind) (blumfeld_cluster_problems) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has the problem {{ $labels.kind }}."
          description: "blumfeld cluster status names what has it, and the remedy."
      - alert: BlumfeldNoActiveController
        expr: max by (job) (blumfeld_cluster_active_controller_id) < 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} knows an active controller."
          description: "No leader can be elected, and no topic created. Start a majority of the voters."
      - alert: BlumfeldVoterDown
        expr: min by (job, voter) (blumfeld_voter_up) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Voter {{ $labels.voter }} does not answer the active controller."
          description: "The cluster needs a majority of its voters. Start this one before another one fails."
      - alert: BlumfeldControllerUnstable
        expr: sum by (job) (increase(blumfeld_controller_elections_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "The active controller of {{ $labels.job }} changes again and again."
          description: "Look for slow disks, pauses or lost packets on the voters."
      - alert: BlumfeldBrokerFenced
        expr: max by (job, broker) (blumfeld_cluster_broker_fenced) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Broker {{ $labels.broker }} is fenced."
          description: "It is down, cut off from the controller, or its disk is full. See blumfeld cluster status."
      - alert: BlumfeldNodeCertificateNotRenewed
        expr: blumfeld_node_certificate_expiry_timestamp_seconds - time() < 50 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The node certificate of {{ $labels.instance }} has not renewed itself for ten days."
          description: "The node must reach a voter, and their clocks must agree. See the log of the node."
  - name: blumfeld-partitions
    rules:
      - alert: BlumfeldOfflinePartitions
        expr: max by (job) (blumfeld_cluster_offline_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader."
          description: "Nobody can write or read them. blumfeld cluster status names them and their brokers."
      - alert: BlumfeldBelowMinISR
        expr: sum by (job) (blumfeld_under_min_isr_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} refuse writes with acks=all."
          description: "They have fewer replicas in sync than min.insync.replicas. Bring the missing brokers back."
      - alert: BlumfeldUnderReplicated
        expr: sum by (job) (blumfeld_under_replicated_partitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} lack a replica."
          description: "blumfeld_follower_lag_records shows which broker is behind."
      - alert: BlumfeldISRUnstable
        expr: sum by (job) (increase(blumfeld_isr_shrinks_total[10m])) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Replicas of {{ $labels.job }} keep dropping out of the ISR."
          description: "Unless brokers are being restarted, a follower is too slow or its network is unreliable."
      - alert: BlumfeldUncleanElection
        # Such an election often comes right after a start, before the first scrape. increase() would miss it.
        expr: >-
          blumfeld_unclean_leader_elections_total > 0
          unless (blumfeld_unclean_leader_elections_total == blumfeld_unclean_leader_elections_total offset 15m
          and on (job, instance) resets(blumfeld_unclean_leader_elections_total[15m]) == 0)
        labels: { severity: critical }
        annotations:
          summary: "A replica on {{ $labels.instance }} has become the leader without being in sync."
          description: "Acknowledged records can be lost. The log of the active controller names the partition."
  - name: blumfeld-disks
    rules:
      - alert: BlumfeldLogDirOffline
        expr: blumfeld_log_dir_offline == 1
        labels: { severity: critical }
        annotations:
          summary: "The directory {{ $labels.dir }} of {{ $labels.instance }} has failed."
          description: "Repair or replace the disk, and restart the broker."
      - alert: BlumfeldDiskAlmostFull
        expr: blumfeld_log_dir_free_bytes / blumfeld_log_dir_capacity_bytes < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free."
          description: "Lower the retention, move partitions away, or enlarge the disk."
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
          summary: "{{ $labels.instance }} no longer compacts {{ $value }} logs."
          description: "They grow without a limit. The log of the broker names the damaged records."
      - alert: BlumfeldCleanerStuck
        expr: blumfeld_cleaner_waiting_logs > 0 and on (job, instance) sum by (job, instance) (increase(blumfeld_cleaner_runs_total[1h])) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The cleaner of {{ $labels.instance }} has work, but finishes none."
          description: "Check the free space, log.cleaner.threads and log.cleaner.io.max.bytes.per.second."
      - alert: BlumfeldUploadsLag
        expr: max by (job, instance) (blumfeld_tier_upload_overdue_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The uploads of {{ $labels.instance }} are {{ $value | humanizeDuration }} late."
          description: "Its disk fills, and the bucket lacks these records. blumfeld cluster status has the error of the store."
      - alert: BlumfeldMirrorStopped
        expr: max by (job, mirror) (blumfeld_mirror_stopped_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The mirror {{ $labels.mirror }} no longer copies {{ $value }} of its partitions."
          description: "They keep their records. blumfeld mirror status has the reason; then resync them, or promote them by force."
      - alert: BlumfeldMirrorSilent
        expr: max by (job, mirror) (blumfeld_mirror_silence_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A part of the mirror {{ $labels.mirror }} has not heard from its source for {{ $value | humanizeDuration }}."
          description: "Its real lag is unknown. blumfeld mirror status has the error."
  - name: blumfeld-clients
    rules:
      - alert: BlumfeldRequestsFail
        expr: >-
          sum by (job, instance, api) (rate(blumfeld_request_errors_total{error=~"UNKNOWN_SERVER_ERROR|KAFKA_STORAGE_ERROR|REQUEST_TIMED_OUT|NOT_ENOUGH_REPLICAS|NOT_ENOUGH_REPLICAS_AFTER_APPEND|COORDINATOR_NOT_AVAILABLE"}[5m]))
          / rate(blumfeld_request_duration_seconds_count[5m]) > 0.01
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.api }} requests to {{ $labels.instance }} fail."
          description: "Only errors count for which the cluster is to blame. blumfeld_request_errors_total has their names."
      - alert: BlumfeldSlowProduce
        expr: histogram_quantile(0.99, rate(blumfeld_request_duration_seconds_bucket{api="Produce"}[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The slowest percent of the writes to {{ $labels.instance }} take {{ $value | humanizeDuration }}."
          description: "With acks=all a write waits for the slowest follower: see blumfeld_follower_lag_seconds."
      - alert: BlumfeldClientsThrottled
        expr: sum by (job, api) (rate(blumfeld_throttled_seconds_total[5m])) > 0.1
        for: 30m
        labels: { severity: info }
        annotations:
          summary: "Quotas keep holding back {{ $labels.api }} requests in {{ $labels.job }}."
          description: "If that is not intended, raise the quota."
      - alert: BlumfeldFailedLogins
        expr: rate(blumfeld_failed_logins_total[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Logins keep failing on the listener {{ $labels.listener }} of {{ $labels.instance }}."
          description: "A client has an old password or certificate, or somebody guesses. The log of the node has the addresses."
      - alert: BlumfeldCertificateExpires
        expr: blumfeld_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: "Replace the files of the key store. The node reads them without a restart."
  - name: blumfeld-groups
    rules:
      - alert: BlumfeldGroupStalled
        expr: >-
          delta(blumfeld_group_lag_records[10m]) > 0
          and changes(blumfeld_group_committed_offsets[10m]) == 0
          and on (job, group) blumfeld_group_members > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.group }} has members, but commits nothing in {{ $labels.topic }}."
          description: "New records arrive, and the consumers hang or fail. See blumfeld group describe."
      - alert: BlumfeldGroupFallsBehind
        expr: >-
          blumfeld_group_lag_records > 10000
          and deriv(blumfeld_group_lag_records[15m]) > 0
          and changes(blumfeld_group_committed_offsets[15m]) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.group }} is {{ $value | humanize }} records behind in {{ $labels.topic }}, and loses ground."
          description: "Add consumers, or make them faster, before the retention deletes what they have not read."
      - alert: BlumfeldGroupRebalancing
        expr: max by (job, group) (blumfeld_group_state{state=~"PreparingRebalance|CompletingRebalance|Assigning|Reconciling"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.group }} does not become stable."
          description: "Members crash, or need longer than max.poll.interval.ms for their records."
      - alert: BlumfeldOldTransaction
        expr: blumfeld_oldest_transaction_age_seconds > 20 * 60
        labels: { severity: warning }
        annotations:
          summary: "A transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}."
          description: "Consumers with read_committed wait for it. See blumfeld cluster transactions."
      - alert: BlumfeldDeadLettersLost
        expr: increase(blumfeld_share_lost_dead_letters_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Share groups on {{ $labels.instance }} have given up records without a dead letter."
          description: "The log of the broker says why it could not write to the dead letter topic."
