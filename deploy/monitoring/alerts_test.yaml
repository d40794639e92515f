# Each alert is quiet at the first time, and at the second time fires only for the series that is in trouble.
rule_files: [alerts.yaml]
tests:
  - name: BlumfeldNodeDown
    interval: 1m
    input_series:
      - { series: 'up{job="k",instance="a"}', values: 1 1 0x60 }
      - { series: 'blumfeld_node_info{job="k",instance="a"}', values: 1 1 stale }
      - { series: 'up{job="k",instance="b"}', values: 1x60 }
      - { series: 'blumfeld_node_info{job="k",instance="b"}', values: 1x60 }
      - { series: 'up{job="other",instance="c"}', values: 0x60 }
    promql_expr_test:
      - { eval_time: 3m, expr: 'ALERTS{alertname="BlumfeldNodeDown",alertstate="firing"}' }
      - eval_time: 30m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldNodeDown",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldClusterDown
    interval: 1m
    input_series:
      - { series: 'blumfeld_node_info{job="k",instance="a"}', values: 1 1 stale }
      - { series: 'blumfeld_node_info{job="k",instance="b"}', values: 1x10 stale }
      - { series: 'blumfeld_node_info{job="moved",instance="c"}', values: 1x5 stale }
      - { series: 'blumfeld_node_info{job="moved",instance="d"}', values: _x7 1x60 }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldClusterDown",alertstate="firing"}' }
      - eval_time: 30m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldClusterDown",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldClusterUnwell
    interval: 1m
    input_series:
      - { series: 'blumfeld_cluster_problems{job="k",instance="a",kind="log_offline"}', values: 1x20 }
      - { series: 'blumfeld_cluster_problems{job="k",instance="a",kind="under_replicated"}', values: 7x5 stale }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldClusterUnwell",alertstate="firing"}' }
      - eval_time: 12m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldClusterUnwell",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",kind="log_offline"}', value: 1 }]
  - name: BlumfeldNoActiveController
    interval: 1m
    input_series:
      - { series: 'blumfeld_cluster_active_controller_id{job="k",instance="a"}', values: -1x20 }
      - { series: 'blumfeld_cluster_active_controller_id{job="k",instance="b"}', values: 2x5 -1x14 }
    promql_expr_test:
      - { eval_time: 5m, expr: 'ALERTS{alertname="BlumfeldNoActiveController",alertstate="firing"}' }
      - eval_time: 10m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldNoActiveController",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldVoterDown
    interval: 1m
    input_series:
      - { series: 'blumfeld_voter_up{job="k",instance="a",voter="2"}', values: 0x20 }
      - { series: 'blumfeld_voter_up{job="k",instance="a",voter="1"}', values: 1x20 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldVoterDown",alertstate="firing"}' }
      - eval_time: 6m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldVoterDown",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",voter="2"}', value: 1 }]
  - name: BlumfeldControllerUnstable
    interval: 1m
    input_series:
      - { series: 'blumfeld_controller_elections_total{job="k",instance="a"}', values: 1x15 2+1x4 }
      - { series: 'blumfeld_controller_elections_total{job="k",instance="b"}', values: 0x15 1+1x4 }
    promql_expr_test:
      - { eval_time: 16m, expr: 'ALERTS{alertname="BlumfeldControllerUnstable",alertstate="firing"}' }
      - eval_time: 20m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldControllerUnstable",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldBrokerFenced
    interval: 1m
    input_series:
      - { series: 'blumfeld_cluster_broker_fenced{job="k",instance="a",broker="3"}', values: 1x20 }
      - { series: 'blumfeld_cluster_broker_fenced{job="k",instance="b",broker="3"}', values: 1x20 }
      - { series: 'blumfeld_cluster_broker_fenced{job="k",instance="a",broker="1"}', values: 0x20 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldBrokerFenced",alertstate="firing"}' }
      - eval_time: 6m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldBrokerFenced",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",broker="3"}', value: 1 }]
  - name: BlumfeldNodeCertificateNotRenewed
    interval: 1m
    input_series:
      - { series: 'blumfeld_node_certificate_expiry_timestamp_seconds{job="k",instance="a"}', values: 4320600x20 }
      - { series: 'blumfeld_node_certificate_expiry_timestamp_seconds{job="k",instance="b"}', values: 5184000x20 }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldNodeCertificateNotRenewed",alertstate="firing"}' }
      - eval_time: 11m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldNodeCertificateNotRenewed",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldOfflinePartitions
    interval: 1m
    input_series:
      - { series: 'blumfeld_cluster_offline_partitions{job="k",instance="a"}', values: 0x4 2x10 }
      - { series: 'blumfeld_cluster_offline_partitions{job="k",instance="b"}', values: 0x4 2x10 }
    promql_expr_test:
      - { eval_time: 5m, expr: 'ALERTS{alertname="BlumfeldOfflinePartitions",alertstate="firing"}' }
      - eval_time: 7m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldOfflinePartitions",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldBelowMinISR
    interval: 1m
    input_series:
      - { series: 'blumfeld_under_min_isr_partitions{job="k",instance="a"}', values: 0x4 1x10 }
      - { series: 'blumfeld_under_min_isr_partitions{job="k",instance="b"}', values: 0x15 }
    promql_expr_test:
      - { eval_time: 5m, expr: 'ALERTS{alertname="BlumfeldBelowMinISR",alertstate="firing"}' }
      - eval_time: 7m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldBelowMinISR",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldUnderReplicated
    interval: 1m
    input_series:
      - { series: 'blumfeld_under_replicated_partitions{job="k",instance="a"}', values: 3x20 }
      - { series: 'blumfeld_under_replicated_partitions{job="k",instance="b"}', values: 0x20 }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldUnderReplicated",alertstate="firing"}' }
      - eval_time: 11m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldUnderReplicated",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldISRUnstable
    interval: 1m
    input_series:
      - { series: 'blumfeld_isr_shrinks_total{job="k",instance="a"}', values: 0+1x60 }
      - { series: 'blumfeld_isr_shrinks_total{job="one restart",instance="c"}', values: 0 50x59 }
    promql_expr_test:
      - { eval_time: 20m, expr: 'ALERTS{alertname="BlumfeldISRUnstable",alertstate="firing"}' }
      - eval_time: 40m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldISRUnstable",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k"}', value: 1 }]
  - name: BlumfeldUncleanElection
    interval: 1m
    input_series:
      - { series: 'blumfeld_unclean_leader_elections_total{job="k",instance="a"}', values: _x20 1x20 }
      - { series: 'blumfeld_unclean_leader_elections_total{job="k",instance="b"}', values: 2x40 }
    promql_expr_test:
      - { eval_time: 19m, expr: 'ALERTS{alertname="BlumfeldUncleanElection",alertstate="firing"}' }
      - eval_time: 25m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldUncleanElection",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldUncleanElection # after a restart, the counter has its old value again
    interval: 1m
    input_series:
      - { series: 'blumfeld_unclean_leader_elections_total{job="k",instance="a"}', values: 1x20 0 1x10 }
    promql_expr_test:
      - { eval_time: 20m, expr: 'ALERTS{alertname="BlumfeldUncleanElection",alertstate="firing"}' }
      - eval_time: 25m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldUncleanElection",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldLogDirOffline
    interval: 1m
    input_series:
      - { series: 'blumfeld_log_dir_offline{job="k",instance="a",dir="/a"}', values: 0x4 1x5 }
      - { series: 'blumfeld_log_dir_offline{job="k",instance="a",dir="/b"}', values: 0x10 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldLogDirOffline",alertstate="firing"}' }
      - eval_time: 5m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldLogDirOffline",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",dir="/a"}', value: 1 }]
  - name: BlumfeldDiskAlmostFull
    interval: 1m
    input_series:
      - { series: 'blumfeld_log_dir_free_bytes{job="k",instance="a",dir="/a"}', values: 9x20 }
      - { series: 'blumfeld_log_dir_capacity_bytes{job="k",instance="a",dir="/a"}', values: 100x20 }
      - { series: 'blumfeld_log_dir_free_bytes{job="k",instance="a",dir="/b"}', values: 11x20 }
      - { series: 'blumfeld_log_dir_capacity_bytes{job="k",instance="a",dir="/b"}', values: 100x20 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldDiskAlmostFull",alertstate="firing"}' }
      - eval_time: 6m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldDiskAlmostFull",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",dir="/a"}', value: 1 }]
  - name: BlumfeldSlowFlushes
    interval: 1m
    input_series:
      - { series: 'blumfeld_log_flush_duration_seconds_bucket{job="k",instance="a",dir="/a",le="1"}', values: 0+100x60 }
      - { series: 'blumfeld_log_flush_duration_seconds_bucket{job="k",instance="a",dir="/a",le="5"}', values: 0+110x60 }
      - { series: 'blumfeld_log_flush_duration_seconds_bucket{job="k",instance="a",dir="/a",le="+Inf"}', values: 0+110x60 }
      - { series: 'blumfeld_log_flush_duration_seconds_bucket{job="k",instance="b",dir="/a",le="1"}', values: 0+1000x60 }
      - { series: 'blumfeld_log_flush_duration_seconds_bucket{job="k",instance="b",dir="/a",le="5"}', values: 0+1001x60 }
      - { series: 'blumfeld_log_flush_duration_seconds_bucket{job="k",instance="b",dir="/a",le="+Inf"}', values: 0+1001x60 }
    promql_expr_test:
      - { eval_time: 10m, expr: 'ALERTS{alertname="BlumfeldSlowFlushes",alertstate="firing"}' }
      - eval_time: 20m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldSlowFlushes",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",dir="/a"}', value: 1 }]
  - name: BlumfeldUncleanableLogs
    interval: 1m
    input_series:
      - { series: 'blumfeld_cleaner_uncleanable_logs{job="k",instance="a"}', values: 0x4 1x5 }
      - { series: 'blumfeld_cleaner_uncleanable_logs{job="k",instance="b"}', values: 0x10 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldUncleanableLogs",alertstate="firing"}' }
      - eval_time: 5m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldUncleanableLogs",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldCleanerStuck
    interval: 1m
    input_series:
      - { series: 'blumfeld_cleaner_waiting_logs{job="k",instance="a"}', values: 2x90 }
      - { series: 'blumfeld_cleaner_runs_total{job="k",instance="a",dir="/a"}', values: 5x90 }
      - { series: 'blumfeld_cleaner_waiting_logs{job="k",instance="b"}', values: 2x90 }
      - { series: 'blumfeld_cleaner_runs_total{job="k",instance="b",dir="/a"}', values: 0+1x90 }
    promql_expr_test:
      - { eval_time: 55m, expr: 'ALERTS{alertname="BlumfeldCleanerStuck",alertstate="firing"}' }
      - eval_time: 70m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldCleanerStuck",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldUploadsLag
    interval: 1m
    input_series:
      - { series: 'blumfeld_tier_upload_overdue_seconds{job="k",instance="a",topic="t"}', values: 0+60x10 }
      - { series: 'blumfeld_tier_upload_overdue_seconds{job="k",instance="a",topic="u"}', values: 0x10 }
      - { series: 'blumfeld_tier_upload_overdue_seconds{job="k",instance="b",topic="t"}', values: 0+60x4 0x5 }
    promql_expr_test:
      - { eval_time: 6m, expr: 'ALERTS{alertname="BlumfeldUploadsLag",alertstate="firing"}' }
      - eval_time: 8m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldUploadsLag",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldMirrorStopped
    interval: 1m
    input_series:
      - { series: 'blumfeld_mirror_stopped_partitions{job="k",instance="a",mirror="old"}', values: 0 0 2x5 }
      - { series: 'blumfeld_mirror_stopped_partitions{job="k",instance="b",mirror="old"}', values: 0 0 2x5 }
      - { series: 'blumfeld_mirror_stopped_partitions{job="k",instance="a",mirror="other"}', values: 0x7 }
    promql_expr_test:
      - { eval_time: 2m, expr: 'ALERTS{alertname="BlumfeldMirrorStopped",alertstate="firing"}' }
      - eval_time: 4m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldMirrorStopped",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",mirror="old"}', value: 1 }]
  - name: BlumfeldMirrorSilent
    interval: 1m
    input_series:
      - { series: 'blumfeld_mirror_silence_seconds{job="k",instance="a",mirror="old"}', values: 0+60x10 }
      - { series: 'blumfeld_mirror_silence_seconds{job="k",instance="b",mirror="old"}', values: 0+60x10 }
      - { series: 'blumfeld_mirror_silence_seconds{job="k",instance="a",mirror="other"}', values: 0+60x4 0x5 }
    promql_expr_test:
      - { eval_time: 6m, expr: 'ALERTS{alertname="BlumfeldMirrorSilent",alertstate="firing"}' }
      - eval_time: 8m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldMirrorSilent",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",mirror="old"}', value: 1 }]
  - name: BlumfeldRequestsFail
    interval: 1m
    input_series:
      - { series: 'blumfeld_request_errors_total{job="k",instance="a",api="Produce",error="KAFKA_STORAGE_ERROR"}', values: 0+2x20 }
      - { series: 'blumfeld_request_duration_seconds_count{job="k",instance="a",api="Produce"}', values: 0+100x20 }
      - { series: 'blumfeld_request_errors_total{job="k",instance="a",api="Fetch",error="OFFSET_OUT_OF_RANGE"}', values: 0+50x20 }
      - { series: 'blumfeld_request_duration_seconds_count{job="k",instance="a",api="Fetch"}', values: 0+100x20 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldRequestsFail",alertstate="firing"}' }
      - eval_time: 10m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldRequestsFail",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",api="Produce"}', value: 1 }]
  - name: BlumfeldSlowProduce
    interval: 1m
    input_series:
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="a",api="Produce",le="1"}', values: 0+100x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="a",api="Produce",le="5"}', values: 0+110x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="a",api="Produce",le="+Inf"}', values: 0+110x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="b",api="Produce",le="1"}', values: 0+1000x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="b",api="Produce",le="5"}', values: 0+1001x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="b",api="Produce",le="+Inf"}', values: 0+1001x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="a",api="Fetch",le="1"}', values: 0+100x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="a",api="Fetch",le="5"}', values: 0+110x60 }
      - { series: 'blumfeld_request_duration_seconds_bucket{job="k",instance="a",api="Fetch",le="+Inf"}', values: 0+110x60 }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldSlowProduce",alertstate="firing"}' }
      - eval_time: 15m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldSlowProduce",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",api="Produce"}', value: 1 }]
  - name: BlumfeldClientsThrottled
    interval: 1m
    input_series:
      - { series: 'blumfeld_throttled_seconds_total{job="k",instance="a",api="Produce"}', values: 0+30x60 }
      - { series: 'blumfeld_throttled_seconds_total{job="k",instance="a",api="Fetch"}', values: 0+1x60 }
    promql_expr_test:
      - { eval_time: 25m, expr: 'ALERTS{alertname="BlumfeldClientsThrottled",alertstate="firing"}' }
      - eval_time: 35m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldClientsThrottled",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",api="Produce"}', value: 1 }]
  - name: BlumfeldFailedLogins
    interval: 1m
    input_series:
      - { series: 'blumfeld_failed_logins_total{job="k",instance="a",listener="S"}', values: 0+20x20 }
      - { series: 'blumfeld_failed_logins_total{job="k",instance="b",listener="S"}', values: 0+1x20 }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldFailedLogins",alertstate="firing"}' }
      - eval_time: 15m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldFailedLogins",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",listener="S"}', value: 1 }]
  - name: BlumfeldCertificateExpires
    interval: 1m
    input_series:
      - { series: 'blumfeld_certificate_expiry_timestamp_seconds{job="k",instance="a",listener="S"}', values: 1210200x20 }
      - { series: 'blumfeld_certificate_expiry_timestamp_seconds{job="k",instance="b",listener="S"}', values: 7776000x20 }
    promql_expr_test:
      - { eval_time: 9m, expr: 'ALERTS{alertname="BlumfeldCertificateExpires",alertstate="firing"}' }
      - eval_time: 11m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldCertificateExpires",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",listener="S"}', value: 1 }]
  - name: BlumfeldGroupStalled
    interval: 1m
    input_series:
      - { series: 'blumfeld_group_lag_records{job="k",instance="a",group="g",topic="t"}', values: 0+5x30 }
      - { series: 'blumfeld_group_committed_offsets{job="k",instance="a",group="g",topic="t"}', values: 7x30 }
      - { series: 'blumfeld_group_members{job="k",instance="a",group="g"}', values: 1x30 }
      - { series: 'blumfeld_group_lag_records{job="k",instance="a",group="h",topic="t"}', values: 1x30 }
      - { series: 'blumfeld_group_committed_offsets{job="k",instance="a",group="h",topic="t"}', values: 7x30 }
      - { series: 'blumfeld_group_members{job="k",instance="a",group="h"}', values: 1x30 }
      - { series: 'blumfeld_group_lag_records{job="k",instance="a",group="left",topic="t"}', values: 0+5x30 }
      - { series: 'blumfeld_group_committed_offsets{job="k",instance="a",group="left",topic="t"}', values: 7x30 }
      - { series: 'blumfeld_group_members{job="k",instance="a",group="left"}', values: 0x30 }
      - { series: 'blumfeld_group_lag_records{job="k",instance="a",group="delayed",topic="t"}', values: 0+5x30 }
      - { series: 'blumfeld_group_committed_offsets{job="k",instance="a",group="delayed",topic="t"}', values: 7x30 }
      - { series: 'blumfeld_group_members{job="k",instance="a",group="delayed"}', values: 1x30 }
      - { series: 'blumfeld_queue_records{job="k",instance="b",group="delayed",topic="t",state="waiting"}', values: 0+5x30 }
      - { series: 'blumfeld_queue_records{job="k",instance="b",group="delayed",topic="t",state="ready"}', values: 0x30 }
      - { series: 'blumfeld_queue_retrying_records{job="k",instance="b",group="delayed",topic="t"}', values: 0x30 }
      - { series: 'blumfeld_queue_records{job="k",instance="b",group="g",topic="t",state="waiting"}', values: 0+5x30 }
      - { series: 'blumfeld_queue_records{job="k",instance="b",group="g",topic="t",state="ready"}', values: 0x30 }
      - { series: 'blumfeld_queue_retrying_records{job="k",instance="b",group="g",topic="t"}', values: 0+5x30 }
    promql_expr_test:
      - { eval_time: 10m, expr: 'ALERTS{alertname="BlumfeldGroupStalled",alertstate="firing"}' }
      - eval_time: 20m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldGroupStalled",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",group="g",topic="t"}', value: 1 }]
  - name: BlumfeldGroupFallsBehind
    interval: 1m
    input_series:
      - { series: 'blumfeld_group_lag_records{job="k",instance="a",group="g",topic="t"}', values: 20000+100x60 }
      - { series: 'blumfeld_group_committed_offsets{job="k",instance="a",group="g",topic="t"}', values: 0+5x60 }
      - { series: 'blumfeld_group_lag_records{job="k",instance="a",group="h",topic="t"}', values: 90000-100x60 }
      - { series: 'blumfeld_group_committed_offsets{job="k",instance="a",group="h",topic="t"}', values: 0+500x60 }
    promql_expr_test:
      - { eval_time: 25m, expr: 'ALERTS{alertname="BlumfeldGroupFallsBehind",alertstate="firing"}' }
      - eval_time: 40m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldGroupFallsBehind",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a",group="g",topic="t"}', value: 1 }]
  - name: BlumfeldGroupRebalancing
    interval: 1m
    input_series:
      - { series: 'blumfeld_group_state{job="k",instance="a",group="g",state="PreparingRebalance"}', values: 1x9 stale }
      - { series: 'blumfeld_group_state{job="k",instance="a",group="g",state="CompletingRebalance"}', values: _x10 1x10 }
      - { series: 'blumfeld_group_state{job="k",instance="a",group="h",state="Stable"}', values: 1x20 }
    promql_expr_test:
      - { eval_time: 14m, expr: 'ALERTS{alertname="BlumfeldGroupRebalancing",alertstate="firing"}' }
      - eval_time: 16m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldGroupRebalancing",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",group="g"}', value: 1 }]
  - name: BlumfeldOldTransaction
    interval: 1m
    input_series:
      - { series: 'blumfeld_oldest_transaction_age_seconds{job="k",instance="a"}', values: 0+60x30 }
      - { series: 'blumfeld_oldest_transaction_age_seconds{job="k",instance="b"}', values: 3x30 }
    promql_expr_test:
      - { eval_time: 20m, expr: 'ALERTS{alertname="BlumfeldOldTransaction",alertstate="firing"}' }
      - eval_time: 21m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldOldTransaction",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldDeadLettersLost
    interval: 1m
    input_series:
      - { series: 'blumfeld_share_lost_dead_letters_total{job="k",instance="a"}', values: 0x4 1x5 }
      - { series: 'blumfeld_share_lost_dead_letters_total{job="k",instance="b"}', values: 4x10 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldDeadLettersLost",alertstate="firing"}' }
      - eval_time: 6m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldDeadLettersLost",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
  - name: BlumfeldQueueKeyStuck
    interval: 1m
    input_series:
      - { series: 'blumfeld_queue_oldest_blocker_age_seconds{job="k",instance="a",group="g",topic="t"}', values: 0+60x20 }
      - { series: 'blumfeld_queue_oldest_blocker_age_seconds{job="k",instance="a",group="h",topic="t"}', values: 2x20 }
    promql_expr_test:
      - { eval_time: 15m, expr: 'ALERTS{alertname="BlumfeldQueueKeyStuck",alertstate="firing"}' }
      - eval_time: 16m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldQueueKeyStuck",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",group="g",topic="t"}', value: 1 }]
  - name: BlumfeldQueueWindowFull
    interval: 1m
    input_series:
      - { series: 'blumfeld_queue_full_windows{job="k",instance="a",group="g",topic="t",cause="hot_key"}', values: 1x7 stale 1x12 }
      - { series: 'blumfeld_queue_full_windows{job="k",instance="a",group="h",topic="t",cause="none"}', values: 1x20 }
    promql_expr_test:
      - { eval_time: 14m, expr: 'ALERTS{alertname="BlumfeldQueueWindowFull",alertstate="firing"}' }
      - eval_time: 16m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldQueueWindowFull",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",group="g",topic="t"}', value: 1 }]
  - name: BlumfeldQueueRecordsDeleted
    interval: 1m
    input_series:
      - { series: 'blumfeld_queue_deleted_records_total{job="k",instance="a"}', values: 0x4 1x5 }
      - { series: 'blumfeld_queue_deleted_records_total{job="k",instance="b"}', values: 4x10 }
    promql_expr_test:
      - { eval_time: 4m, expr: 'ALERTS{alertname="BlumfeldQueueRecordsDeleted",alertstate="firing"}' }
      - eval_time: 6m
        expr: 'sum without (alertname, alertstate, severity) (ALERTS{alertname="BlumfeldQueueRecordsDeleted",alertstate="firing"})'
        exp_samples: [{ labels: '{job="k",instance="a"}', value: 1 }]
