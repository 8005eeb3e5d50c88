# Tests of alerts.yml. Run them with scripts/alert-tests, or with "promtool test rules alerts.test.yml".
# A series has one value in each interval, from minute 0. "5x3" is 5 5 5 5, "5+2x3" is 5 7 9 11, and "_x3" is three missing values.
# The nodes are a, b and c.
evaluation_interval: 1m
rule_files: [alerts.yml]
tests:
  # No alert may fire at any time in these tests.
  - name: A healthy cluster whose leader restarts at minute 20, with queues that are meant to drop
    interval: 1m
    input_series:
      - {series: 'up{job="mq",instance="a"}', values: 1x19 0 1x39}
      - {series: 'up{job="mq",instance="b"}', values: 1x60}
      - {series: 'raftmq_node_info{job="mq",instance="a"}', values: 1x19 stale 1x39}
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x19 stale 0 0 1x37}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x60}
      - {series: 'raftmq_raft_role{job="mq",instance="a",role="leader"}', values: 1x19 stale 0x39}
      - {series: 'raftmq_raft_role{job="mq",instance="b",role="leader"}', values: 0x20 1x39}
      - {series: 'raftmq_raft_has_leader{job="mq",instance="a"}', values: 1x19 stale 1x39}
      - {series: 'raftmq_raft_has_leader{job="mq",instance="b"}', values: 1x19 0 1x39}
      - {series: 'raftmq_problems{job="mq",instance="a",code="starting",severity="critical"}', values: _x21 1 1 stale}
      - {series: 'raftmq_problems{job="mq",instance="b",code="member-behind",severity="warning",member="1"}', values: _x21 1 1 stale}
      - {series: 'raftmq_raft_leader_changes_total{job="mq",instance="a"}', values: 40x19 stale 1x39}
      - {series: 'raftmq_raft_leader_changes_total{job="mq",instance="b"}', values: 40x20 41x39}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="a",stage="sync",le="0.01"}', values: 9000+100x19 stale 0+100x39}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="a",stage="sync",le="1"}', values: 9000+100x19 stale 0+100x39}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="a",stage="sync",le="+Inf"}', values: 9000+100x19 stale 0+100x39}
      - {series: 'raftmq_thread_wait_seconds{job="mq",instance="a",thread="log"}', values: 0.01x19 stale 2 2 0.01x37}
      - {series: 'raftmq_refusals_total{job="mq",instance="a",error_type="internal-error",network_protocol_name="http"}', values: 3x19 stale 0x39}
      - {series: 'raftmq_amqp_errors_total{job="mq",instance="a",error_type="541"}', values: 3x19 stale 0x39}
      - {series: 'raftmq_refusals_total{job="mq",instance="a",error_type="queue-full",network_protocol_name="http"}', values: 70x19 stale}
      - {series: 'raftmq_refusals_total{job="mq",instance="a",error_type="empty",network_protocol_name="http"}', values: 0+600x19 stale 0+600x39}
      - {series: 'raftmq_logins_failed_total{job="mq",instance="a"}', values: 5000+1x19 stale 0+1x39}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 9000000+6000x19 stale 8000000+6000x39}
      - {series: 'raftmq_messages_delivered_total{job="mq",instance="a"}', values: 9000000+6000x19 stale 700000+6000x39}
      - {series: 'raftmq_messages_redelivered_total{job="mq",instance="a"}', values: 800000+120x19 stale 600000+120x39}
      - {series: 'raftmq_messages_removed_total{job="mq",instance="a",reason="expired"}', values: 0+600x19 stale 0+600x39}
      - {series: 'raftmq_messages_unroutable_total{job="mq",instance="a"}', values: 0+600x19 stale 0+600x39}
      - {series: 'raftmq_messages{job="mq",instance="a",state="ready"}', values: 50000x19 stale 50000x39}
      - {series: 'raftmq_messages{job="mq",instance="a",state="stored"}', values: 0+6000x19 stale 126000+6000x39}
      - {series: 'raftmq_messages{job="mq",instance="a",state="delayed"}', values: 0+6000x19 stale 126000+6000x39}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 100x19 stale 100x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="losing",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="unroutable",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-dead-letter-route",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="failing",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-consumer",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="exchange-overdue",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="stalled-consumer",severity="warning"}', values: 0x19 stale 0x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-consumer",severity="notice"}', values: 2x19 stale 2x39}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="growing",severity="notice"}', values: 2x19 stale 2x39}
    promql_expr_test:
      - {eval_time: 60m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: An election is seen by one scrape
    interval: 15s
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x20 0 1x20}
      - {series: 'raftmq_problems{job="mq",instance="a",code="no-leader",severity="critical"}', values: _x21 1 stale}
    promql_expr_test:
      - {eval_time: 10m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: Targets that are not RaftMQ may be down
    interval: 1m
    input_series:
      - {series: 'up{job="other",instance="a"}', values: 0x10}
      - {series: 'up{job="mq",instance="a"}', values: 1x10}
      - {series: 'raftmq_node_info{job="mq",instance="a"}', values: 1x10}
    promql_expr_test:
      - {eval_time: 10m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: Parked messages in a muted queue
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x30}
      - {series: 'raftmq_messages{job="mq",instance="a",state="parked"}', values: 7x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="parked",severity="warning"}', values: 0x30}
    promql_expr_test:
      - {eval_time: 30m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A few redeliveries on a quiet cluster
    interval: 1m
    input_series:
      - {series: 'raftmq_messages_delivered_total{job="mq",instance="a"}', values: 0+10x30}
      - {series: 'raftmq_messages_redelivered_total{job="mq",instance="a"}', values: 0+9x30}
    promql_expr_test:
      - {eval_time: 30m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A consumer crashes once, and its messages are redelivered
    interval: 1m
    input_series:
      - {series: 'raftmq_messages_delivered_total{job="mq",instance="a"}', values: 0+60x4 9000+60x35}
      - {series: 'raftmq_messages_redelivered_total{job="mq",instance="a"}', values: 0x4 8700x35}
    promql_expr_test:
      - {eval_time: 40m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A burst of ten minutes drains in two hours
    interval: 1m
    input_series:
      - {series: 'raftmq_messages{job="mq",instance="a",state="ready"}', values: 0x29 12000+12000x9 119000-1000x119}
    promql_expr_test:
      - {eval_time: 160m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A batch arrives every ten minutes, and drains
    interval: 1m
    input_series:
      - {series: 'raftmq_messages{job="mq",instance="a",state="ready"}', values: 10000 0x8 20000 0x8 30000 0x8 40000 0x8 50000 0x8 60000 0x8 70000 0x8 80000 0x8 90000 0x8}
    promql_expr_test:
      - {eval_time: 89m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A reader of a busy stream keeps up
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x40}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 0+3000000x40}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 40000+2000x4 41000+2000x4 42000+2000x4 43000+2000x4 44000+2000x4 45000+2000x4 46000+2000x4 47000+2000x4}
    promql_expr_test:
      - {eval_time: 39m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A reader is down for ten minutes, and catches up
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x40}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 0+600x40}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 0x4 600+600x9 3000 0x24}
    promql_expr_test:
      - {eval_time: 40m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  - name: A reader leaves a few messages of a quiet stream unread
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x40}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 0+1x40}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 5+1x40}
    promql_expr_test:
      - {eval_time: 40m, expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: []}

  # Nodes and the cluster.
  - name: One node is down
    interval: 1m
    input_series:
      - {series: 'up{job="mq",instance="a"}', values: 1x4 0x5}
      - {series: 'up{job="mq",instance="b"}', values: 1x10}
      - {series: 'up{job="mq",instance="c"}', values: 1x10}
      - {series: 'raftmq_node_info{job="mq",instance="a"}', values: 1x4 stale}
      - {series: 'raftmq_node_info{job="mq",instance="b"}', values: 1x10}
      - {series: 'raftmq_node_info{job="mq",instance="c"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQNodeDown}
      - eval_time: 6m
        alertname: RaftMQNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: a}
            exp_annotations:
              summary: "Prometheus cannot read the metrics of a"
              description: "Check that the node runs, and that the token of Prometheus has not expired."
      - {eval_time: 10m, alertname: RaftMQClusterDown}

  - name: All nodes are down
    interval: 1m
    input_series:
      - {series: 'up{job="mq",instance="a"}', values: 1x4 0x60}
      - {series: 'up{job="mq",instance="b"}', values: 1x4 0x60}
      - {series: 'up{job="mq",instance="c"}', values: 1x4 0x60}
      - {series: 'raftmq_node_info{job="mq",instance="a"}', values: 1x4 stale}
      - {series: 'raftmq_node_info{job="mq",instance="b"}', values: 1x4 stale}
      - {series: 'raftmq_node_info{job="mq",instance="c"}', values: 1x4 stale}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQClusterDown}
      - eval_time: 60m
        alertname: RaftMQClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: mq}
            exp_annotations:
              summary: "Prometheus cannot read the metrics of any node of mq"
              description: "Run raftmq cluster status. If the cluster works, check the token of Prometheus."

  - name: All nodes have vanished from a job that has other targets, too
    interval: 1m
    input_series:
      - {series: 'up{job="mq",instance="a"}', values: 1x4 stale}
      - {series: 'raftmq_node_info{job="mq",instance="a"}', values: 1x4 stale}
      - {series: 'up{job="mq",instance="web"}', values: 1x70}
      - {series: 'up{job="mq",instance="database"}', values: 0x70}
    alert_rule_test:
      - eval_time: 7m
        alertname: RaftMQClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: mq}
            exp_annotations:
              summary: "Prometheus cannot read the metrics of any node of mq"
              description: "Run raftmq cluster status. If the cluster works, check the token of Prometheus."
      - {eval_time: 7m, alertname: RaftMQNodeDown}
      - {eval_time: 70m, alertname: RaftMQClusterDown}

  - name: No node is ready, and then only for moments
    interval: 15s
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x19 0x9 1 0 0 0 1 0 0 0 1 0}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x19 0x19}
      - {series: 'raftmq_raft_has_leader{job="mq",instance="a"}', values: 1x39}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQNoNodeReady}
      - eval_time: 7m
        alertname: RaftMQNoNodeReady
        exp_alerts: &no-node-ready
          - exp_labels: {severity: critical, job: mq}
            exp_annotations:
              summary: "No node of mq can serve clients"
              description: "Run raftmq top, which says why. Usually a majority of the nodes is down or cut off, or their disks hang."
      - {eval_time: 9m, alertname: RaftMQNoNodeReady, exp_alerts: *no-node-ready}

  - name: Node a is restored beside the old cluster
    interval: 1m
    input_series:
      - {series: 'raftmq_raft_role{job="mq",instance="a",role="leader"}', values: 0x4 1x5}
      - {series: 'raftmq_raft_role{job="mq",instance="b",role="leader"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 6m, alertname: RaftMQTwoClusters}
      - eval_time: 7m
        alertname: RaftMQTwoClusters
        exp_alerts:
          - exp_labels: {severity: critical, job: mq}
            exp_annotations:
              summary: "mq has several leaders, so its nodes are not one cluster"
              description: "Run raftmq cluster status at each node, and stop the nodes of the old cluster."

  - name: The link between the followers is broken, so the leader must not stop
    interval: 15s
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x60}
      - {series: 'raftmq_member_may_stop{job="mq",instance="a",member="1"}', values: 1x19 0x40}
      - {series: 'raftmq_member_may_stop{job="mq",instance="a",member="2"}', values: 1x19 0x8 1x31}
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftMQNoReserve}
      - eval_time: 12m
        alertname: RaftMQNoReserve
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, member: "1"}
            exp_annotations:
              summary: "mq cannot afford to lose node 1"
              description: "Do not stop that node. Run raftmq cluster status, which says why and what to do."

  - name: A disk is full, and publishes are refused
    interval: 15s
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x40}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x40}
      - {series: 'raftmq_problems{job="mq",instance="a",code="nodes-full",severity="critical"}', values: _x20 1x20}
      - {series: 'raftmq_problems{job="mq",instance="b",code="nodes-full",severity="critical"}', values: _x20 1x20}
      - {series: 'raftmq_problems{job="mq",instance="a",code="member-full",severity="warning",member="2"}', values: _x20 1x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQCriticalProblem}
      - eval_time: 7m
        alertname: RaftMQCriticalProblem
        exp_alerts:
          - exp_labels: {severity: critical, job: mq, code: nodes-full}
            exp_annotations:
              summary: "mq has the critical problem nodes-full"
              description: "Run raftmq top, which describes the problem and says what to do."
      - {eval_time: 7m, alertname: RaftMQProblem}
      - eval_time: 9m
        alertname: RaftMQProblem
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, code: member-full, member: "2"}
            exp_annotations:
              summary: "mq has the problem member-full at node 2"
              description: "Run raftmq top, which describes the problem and says what to do."

  - name: A node is cut off
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x4 0x5}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x10}
      - {series: 'raftmq_problems{job="mq",instance="a",code="no-leader",severity="critical"}', values: _x5 1x5}
    alert_rule_test:
      - {eval_time: 10m, alertname: RaftMQCriticalProblem}
      - {eval_time: 10m, alertname: RaftMQNoNodeReady}
      - {eval_time: 9m, alertname: RaftMQNodeNotReady}
      - eval_time: 10m
        alertname: RaftMQNodeNotReady
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: a}
            exp_annotations:
              summary: "a runs, but cannot serve clients"
              description: "GET /healthz/ready on this node says why."

  - name: A standby is never ready, and loses its leader
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="s"}', values: 0x20}
      - {series: 'raftmq_node_standby{job="mq",instance="s"}', values: 1x20}
      - {series: 'raftmq_raft_has_leader{job="mq",instance="s"}', values: 1x10 0x9}
    alert_rule_test:
      - {eval_time: 20m, alertname: RaftMQNodeNotReady}
      - {eval_time: 10m, alertname: RaftMQNoNodeReady}
      - {eval_time: 14m, alertname: RaftMQNoNodeReady, exp_alerts: *no-node-ready}

  - name: The leader changes every minute
    interval: 1m
    input_series:
      - {series: 'raftmq_raft_leader_changes_total{job="mq",instance="a"}', values: 1x19 2+1x10}
      - {series: 'raftmq_raft_leader_changes_total{job="mq",instance="b"}', values: 1x19 2+1x10}
      - {series: 'raftmq_raft_leader_changes_total{job="mq",instance="c"}', values: 1x19 2+1x10}
    alert_rule_test:
      - {eval_time: 22m, alertname: RaftMQFrequentElections}
      - eval_time: 28m
        alertname: RaftMQFrequentElections
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "The leader of mq changes often"
              description: "Look for slow disks, busy processors and lost packets."

  - name: A disk is slow
    interval: 1m
    input_series:
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="a",stage="sync",le="0.25"}', values: 0x15}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="b",stage="sync",le="0.25"}', values: 0+100x15}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="a",stage="sync",le="0.5"}', values: 0+100x15}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="b",stage="sync",le="0.5"}', values: 0+100x15}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="a",stage="sync",le="+Inf"}', values: 0+100x15}
      - {series: 'raftmq_publish_stage_duration_seconds_bucket{job="mq",instance="b",stage="sync",le="+Inf"}', values: 0+100x15}
      - {series: 'raftmq_thread_wait_seconds{job="mq",instance="a",thread="log"}', values: 0.5x15}
      - {series: 'raftmq_thread_wait_seconds{job="mq",instance="b",thread="log"}', values: 0.01x15}
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftMQSlowDisk}
      - eval_time: 12m
        alertname: RaftMQSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: a, stage: sync}
            exp_annotations:
              summary: "a needs 497.5ms to write its log"
              description: "Check what else uses this disk, or move the data folder to a faster one."
      - {eval_time: 4m, alertname: RaftMQWorkWaits}
      - eval_time: 5m
        alertname: RaftMQWorkWaits
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: a, thread: log}
            exp_annotations:
              summary: "Work waits 500ms for the log thread of a"
              description: "For the replica thread, give the node more processor time. For the other threads, use a faster disk. See docs/operations/sizing.md#which-limit-is-near."

  - name: A full queue refuses messages on all nodes
    interval: 1m
    input_series:
      - {series: 'raftmq_refusals_total{job="mq",instance="a",error_type="queue-full",network_protocol_name="amqp"}', values: 0+5x15}
      - {series: 'raftmq_refusals_total{job="mq",instance="b",error_type="queue-full",network_protocol_name="amqp"}', values: 0+5x15}
      - {series: 'raftmq_refusals_total{job="mq",instance="c",error_type="queue-full",network_protocol_name="amqp"}', values: 0+5x15}
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftMQQueueFull}
      - eval_time: 12m
        alertname: RaftMQQueueFull
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "mq refuses messages, because a queue or the cluster is at its limit"
              description: "Find the queue with raftmq queue list. Start more consumers, or raise the limit."

  - name: Internal errors of both protocols give one alert for their node
    interval: 1m
    input_series:
      - {series: 'raftmq_refusals_total{job="mq",instance="a",error_type="internal-error",network_protocol_name="http"}', values: 0x4 1x20}
      - {series: 'raftmq_amqp_errors_total{job="mq",instance="a",error_type="541"}', values: 0x4 1x20}
      - {series: 'raftmq_amqp_errors_total{job="mq",instance="b",error_type="541"}', values: 0x25}
      - {series: 'raftmq_amqp_errors_total{job="mq",instance="c",error_type="541"}', values: 0x4 1x20}
    alert_rule_test:
      - {eval_time: 4m, alertname: RaftMQInternalErrors}
      - eval_time: 5m
        alertname: RaftMQInternalErrors
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: a}
            exp_annotations:
              summary: "a had an internal error"
              description: "The log of the node has the details. Please report them."
          - exp_labels: {severity: warning, job: mq, instance: c}
            exp_annotations:
              summary: "c had an internal error"
              description: "The log of the node has the details. Please report them."
      - {eval_time: 25m, alertname: RaftMQInternalErrors}

  - name: Failed logins add up over the nodes
    interval: 1m
    input_series:
      - {series: 'raftmq_logins_failed_total{job="mq",instance="a"}', values: 0+5x10}
      - {series: 'raftmq_logins_failed_total{job="mq",instance="b"}', values: 0+5x10}
      - {series: 'raftmq_logins_failed_total{job="mq",instance="c"}', values: 0+5x10}
    alert_rule_test:
      - {eval_time: 3m, alertname: RaftMQFailedLogins}
      - eval_time: 10m
        alertname: RaftMQFailedLogins
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "mq refuses many logins"
              description: "The audit log names the addresses. A token may have expired, or somebody guesses passwords."

  # Messages. In the tests of diagnoses, node a restarts at minute 7, and the election makes b and c not ready.
  # The alert must not end.
  - name: Queues drop messages
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="losing",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="losing",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="losing",severity="warning"}', values: 0 2x19 0x9}
    alert_rule_test:
      - {eval_time: 0m, alertname: RaftMQMessagesDropped}
      - eval_time: 8m
        alertname: RaftMQMessagesDropped
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "Queues of mq drop messages (affected queues: 2)"
              description: "Run raftmq top to find the queues, and raftmq drops to see the reasons. If the drops are intended, run raftmq queue mute NAME losing."
      - {eval_time: 21m, alertname: RaftMQMessagesDropped}
      - {eval_time: 20m, alertname: RaftMQOtherDiagnosis}

  - name: Exchanges drop messages
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="unroutable",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="unroutable",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="unroutable",severity="warning"}', values: 0 2x19 0x9}
    alert_rule_test:
      - {eval_time: 0m, alertname: RaftMQUnroutableMessages}
      - eval_time: 8m
        alertname: RaftMQUnroutableMessages
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "Exchanges of mq drop messages that match no binding (affected exchanges: 2)"
              description: "Run raftmq drops to see the routing keys. If the drops are intended, run raftmq exchange mute NAME unroutable."
      - {eval_time: 21m, alertname: RaftMQUnroutableMessages}
      - {eval_time: 20m, alertname: RaftMQOtherDiagnosis}

  - name: A dead-letter exchange is missing
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-dead-letter-route",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="no-dead-letter-route",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="no-dead-letter-route",severity="warning"}', values: 0 2x19 0x9}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQNoDeadLetterRoute}
      - eval_time: 8m
        alertname: RaftMQNoDeadLetterRoute
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "Queues of mq have no route for their dead letters (affected queues: 2)"
              description: "Run raftmq top to find the queues. Create the dead-letter exchange or queue, and bind it. raftmq drops shows what was lost."
      - {eval_time: 21m, alertname: RaftMQNoDeadLetterRoute}
      - {eval_time: 20m, alertname: RaftMQOtherDiagnosis}

  - name: A poison message comes again and again
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="failing",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="failing",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="failing",severity="warning"}', values: 0 2x19 0x9}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQMessagesFail}
      - eval_time: 8m
        alertname: RaftMQMessagesFail
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "Queues of mq have messages that fail repeatedly (affected queues: 2)"
              description: "Run raftmq top to find the queues. Fix the consumer, move the message, or set a failure limit."
      - {eval_time: 21m, alertname: RaftMQMessagesFail}
      - {eval_time: 20m, alertname: RaftMQOtherDiagnosis}

  - name: The consumers are gone
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-consumer",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="no-consumer",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="no-consumer",severity="warning"}', values: 0 2x19 0x9}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQNoConsumer}
      - eval_time: 8m
        alertname: RaftMQNoConsumer
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "Queues of mq have many messages and no consumer (affected queues: 2)"
              description: "Run raftmq top to find the queues. Start their consumers, or run raftmq queue mute NAME no-consumer."
      - {eval_time: 21m, alertname: RaftMQNoConsumer}
      - {eval_time: 20m, alertname: RaftMQOtherDiagnosis}

  - name: Delayed messages are overdue
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="exchange-overdue",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="exchange-overdue",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="exchange-overdue",severity="warning"}', values: 0 2x19 0x9}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftMQDelayedMessagesOverdue}
      - eval_time: 8m
        alertname: RaftMQDelayedMessagesOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "Delayed exchanges of mq have overdue messages (affected exchanges: 2)"
              description: "Run raftmq top to find the exchanges. Their messages usually wait for space in a full queue."
      - {eval_time: 21m, alertname: RaftMQDelayedMessagesOverdue}
      - {eval_time: 20m, alertname: RaftMQOtherDiagnosis}

  - name: Messages are parked
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="parked",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="parked",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="parked",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_messages{job="mq",instance="a",state="parked"}', values: 0 7x19 0x9}
      - {series: 'raftmq_messages{job="mq",instance="b",state="parked"}', values: 0 7x19 0x9}
      - {series: 'raftmq_messages{job="mq",instance="c",state="parked"}', values: 0 7x19 0x9}
    alert_rule_test:
      - {eval_time: 15m, alertname: RaftMQParkedMessages}
      - eval_time: 16m
        alertname: RaftMQParkedMessages
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "mq has 7 parked messages"
              description: "Run raftmq top to find their queues. Remove the cause, then run raftmq queue redrive."
      - {eval_time: 21m, alertname: RaftMQParkedMessages}

  - name: Other warnings give one alert for each state
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x6 stale 0 1x21}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x6 0 1x22}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x6 0 1x22}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="stalled-consumer",severity="warning"}', values: 0 2x5 stale _ 2x11 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="stalled-consumer",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="stalled-consumer",severity="warning"}', values: 0 2x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="stopped",severity="warning"}', values: 0 1x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="stopped",severity="warning"}', values: 0 1x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="c",state="stopped",severity="warning"}', values: 0 1x19 0x9}
      - {series: 'raftmq_diagnoses{job="mq",instance="b",state="full",severity="warning"}', values: 1x30}
    alert_rule_test:
      - {eval_time: 15m, alertname: RaftMQOtherDiagnosis}
      - eval_time: 16m
        alertname: RaftMQOtherDiagnosis
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, state: stalled-consumer}
            exp_annotations:
              summary: "Queues or exchanges of mq have the warning stalled-consumer (affected queues or exchanges: 2)"
              description: "Run raftmq top to see their names, and raftmq queue explain to see what to do."
          - exp_labels: {severity: warning, job: mq, state: stopped}
            exp_annotations:
              summary: "Queues or exchanges of mq have the warning stopped (affected queues or exchanges: 1)"
              description: "Run raftmq top to see their names, and raftmq queue explain to see what to do."
      - {eval_time: 21m, alertname: RaftMQOtherDiagnosis}

  - name: The old values of a node that is cut off do not count
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 0x30}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="losing",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="unroutable",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-dead-letter-route",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="failing",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="no-consumer",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="exchange-overdue",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="parked",severity="warning"}', values: 1x30}
      - {series: 'raftmq_diagnoses{job="mq",instance="a",state="stalled-consumer",severity="warning"}', values: 1x30}
      - {series: 'raftmq_messages{job="mq",instance="a",state="parked"}', values: 7x30}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 5000x30}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 9000x30}
    promql_expr_test:
      - {eval_time: 30m, expr: 'ALERTS{alertname!="RaftMQNodeNotReady"}', exp_samples: []}

  - name: Most deliveries are redeliveries
    interval: 1m
    input_series:
      - {series: 'raftmq_messages_delivered_total{job="mq",instance="a"}', values: 0+600x20}
      - {series: 'raftmq_messages_delivered_total{job="mq",instance="b"}', values: 0+600x20}
      - {series: 'raftmq_messages_delivered_total{job="mq",instance="c"}', values: 0+600x20}
      - {series: 'raftmq_messages_redelivered_total{job="mq",instance="a"}', values: 0+450x20}
      - {series: 'raftmq_messages_redelivered_total{job="mq",instance="b"}', values: 0+450x20}
      - {series: 'raftmq_messages_redelivered_total{job="mq",instance="c"}', values: 0+450x20}
    alert_rule_test:
      - {eval_time: 14m, alertname: RaftMQManyRedeliveries}
      - eval_time: 20m
        alertname: RaftMQManyRedeliveries
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "75% of the deliveries of mq are redeliveries"
              description: "Run raftmq top. Look for consumers that requeue messages, crash or time out."

  - name: The backlog grows steadily, while node a restarts
    interval: 1m
    input_series:
      - {series: 'raftmq_messages{job="mq",instance="a",state="ready"}', values: 0x29 200+200x29 stale 6400+200x28}
      - {series: 'raftmq_messages{job="mq",instance="b",state="ready"}', values: 0x29 200+200x59}
      - {series: 'raftmq_messages{job="mq",instance="c",state="ready"}', values: 0x29 200+200x59}
      - {series: 'raftmq_messages{job="mq",instance="a",state="blocked"}', values: 0x89}
      - {series: 'raftmq_messages{job="mq",instance="b",state="blocked"}', values: 0x89}
      - {series: 'raftmq_messages{job="mq",instance="c",state="blocked"}', values: 0x89}
    alert_rule_test:
      - {eval_time: 70m, alertname: RaftMQBacklogGrows}
      - eval_time: 85m
        alertname: RaftMQBacklogGrows
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "The backlog of mq keeps growing, by 3k messages in 15 minutes"
              description: "Run raftmq top to find the queues. Start more consumers, or make them faster."

  - name: The backlog of a group grows in steps
    interval: 1m
    input_series:
      - {series: 'raftmq_messages{job="mq",instance="a",state="blocked"}', values: 0x14 5000x14 10000x14 15000x14 20000x14 25000x14}
      - {series: 'raftmq_messages{job="mq",instance="a",state="ready"}', values: 0x89}
    alert_rule_test:
      - {eval_time: 45m, alertname: RaftMQBacklogGrows}
      - eval_time: 80m
        alertname: RaftMQBacklogGrows
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "The backlog of mq keeps growing, by 5k messages in 15 minutes"
              description: "Run raftmq top to find the queues. Start more consumers, or make them faster."

  - name: A reader of a quiet stream is down, in a busy cluster
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x60}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x60}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x60}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 0+600000x60}
      - {series: 'raftmq_messages_published_total{job="mq",instance="b"}', values: 0+600000x60}
      - {series: 'raftmq_messages_published_total{job="mq",instance="c"}', values: 0+600000x60}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 0x9 20+20x39 0x10}
      - {series: 'raftmq_stream_lag{job="mq",instance="b"}', values: 0x9 20+20x39 0x10}
      - {series: 'raftmq_stream_lag{job="mq",instance="c"}', values: 0x9 20+20x39 0x10}
    alert_rule_test:
      - {eval_time: 30m, alertname: RaftMQStreamReaderStopped}
      - eval_time: 40m
        alertname: RaftMQStreamReaderStopped
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "A stream reader of mq is 620 messages behind, and its lag only grows"
              description: "Find the reader with raftmq queue offsets list. Start the reader. If the reader is permanently gone, delete its offset."
      - {eval_time: 50m, alertname: RaftMQStreamReaderStopped}
      - {eval_time: 40m, alertname: RaftMQStreamReaderLags}

  - name: A reader stays far behind
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x30}
      - {series: 'raftmq_node_ready{job="mq",instance="b"}', values: 1x30}
      - {series: 'raftmq_node_ready{job="mq",instance="c"}', values: 1x30}
      - {series: 'raftmq_messages_published_total{job="mq",instance="a"}', values: 0+600x30}
      - {series: 'raftmq_messages_published_total{job="mq",instance="b"}', values: 0+600x30}
      - {series: 'raftmq_messages_published_total{job="mq",instance="c"}', values: 0+600x30}
      - {series: 'raftmq_stream_lag{job="mq",instance="a"}', values: 0 5000x24 0x4}
      - {series: 'raftmq_stream_lag{job="mq",instance="b"}', values: 0 5000x24 0x4}
      - {series: 'raftmq_stream_lag{job="mq",instance="c"}', values: 0 5000x24 0x4}
    alert_rule_test:
      - {eval_time: 15m, alertname: RaftMQStreamReaderLags}
      - eval_time: 20m
        alertname: RaftMQStreamReaderLags
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "A stream reader of mq is 5k messages behind"
              description: "Find the reader with raftmq queue offsets list. Start it or make it faster, before the retention removes its messages."
      - {eval_time: 26m, alertname: RaftMQStreamReaderLags}
      - {eval_time: 25m, alertname: RaftMQStreamReaderStopped}

  - name: The backups stop, whichever node has written the last one
    interval: 1m
    input_series:
      - {series: 'raftmq_last_backup_timestamp_seconds{job="mq",instance="a"}', values: 0x1700}
      - {series: 'raftmq_last_backup_timestamp_seconds{job="mq",instance="b"}', values: 3600x1700}
    alert_rule_test:
      - {eval_time: 27h, alertname: RaftMQBackupIsOld}
      - eval_time: 28h
        alertname: RaftMQBackupIsOld
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "The last backup of mq is 1d 3h 0m 0s old"
              description: "Find out why the backup job has stopped, and run raftmq backup."

  - name: One cluster has never written a backup, and another has lost the node that wrote it
    interval: 1m
    input_series:
      - {series: 'raftmq_node_ready{job="mq",instance="a"}', values: 1x1700}
      - {series: 'raftmq_node_ready{job="saved",instance="a"}', values: 1x1700}
      - {series: 'raftmq_node_ready{job="saved",instance="b"}', values: 1x1700}
      - {series: 'raftmq_last_backup_timestamp_seconds{job="saved",instance="b"}', values: 0+60x1500}
    alert_rule_test:
      - {eval_time: 26h, alertname: RaftMQNoBackup}
      - eval_time: 27h
        alertname: RaftMQNoBackup
        exp_alerts:
          - exp_labels: {severity: warning, job: mq}
            exp_annotations:
              summary: "mq has run for more than a day, and no node has written a backup"
              description: "Run raftmq backup each day. If this cluster needs no backup, silence this alert."
