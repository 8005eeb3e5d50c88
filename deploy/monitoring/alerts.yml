# Alert rules for Prometheus (docs/operations/monitoring.md). Give each cluster a job of its own.
groups:
  - name: raftmq
    rules:
      - alert: RaftMQNodeDown
        expr: up == 0 and on (job) max by (job) (last_over_time(raftmq_node_info[1d]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot read the metrics of {{ $labels.instance }}"
          description: "Check that the node runs, and that the token of Prometheus has not expired."

      - alert: RaftMQClusterDown
        expr: max by (job) (up) == 0 and on (job) max by (job) (last_over_time(raftmq_node_info[1d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot read the metrics of any node of {{ $labels.job }}"
          description: "Run raftmq cluster status. If the cluster works, check the token of Prometheus."

      - alert: RaftMQNoLeader
        expr: max by (job) (raftmq_raft_role{role="leader"}) == 0 and max by (job) (raftmq_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no leader and serves no clients"
          description: "Run raftmq cluster status. Start the missing nodes, or repair the network between them."

      - alert: RaftMQPublishesRefused
        expr: max by (job) (raftmq_nodes_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refuses publishes, because disks or memory are full"
          description: "Consume or purge messages, or give the nodes more space. See docs/operations/full-disks.md."

      - alert: RaftMQNodeNotReady
        expr: raftmq_node_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but cannot serve clients"
          description: "GET /healthz/ready on this node says why."

      - alert: RaftMQMemberUnreachable
        expr: min by (job, peer) (raftmq_peer_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} does not respond to the leader"
          description: "Check that it runs, and that the other nodes reach its peer address."

      - alert: RaftMQMemberLags
        expr: max by (job, peer) (raftmq_peer_lag) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is {{ $value }} entries behind"
          description: "Check its disk and its network. Do not stop another node until it has caught up."

      - alert: RaftMQFrequentElections
        expr: max by (job) (increase(raftmq_raft_leader_changes_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} changes often"
          description: "Look for slow disks, busy processors and lost packets."

      - alert: RaftMQNodeFull
        expr: raftmq_node_full == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk or the memory of {{ $labels.instance }} is full"
          description: "Consume or purge messages, or give the node more space. See docs/operations/full-disks.md."

      - alert: RaftMQNodeShedsLoad
        expr: max_over_time(raftmq_node_shedding[5m]) == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sheds load, because its heap is nearly full"
          description: "Consume messages, lower the budgets, or give the node more memory. See docs/reference/limits.md."

      - alert: RaftMQDiskAlmostFull
        expr: raftmq_disk_free_bytes < 0.15 * (raftmq_disk_free_bytes + raftmq_disk_usage_bytes) and raftmq_node_ready == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left for messages"
          description: "Consume or purge messages, or enlarge the disk."

      - alert: RaftMQLimitAlmostReached
        expr: raftmq_limit_used / raftmq_limit_max > 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of {{ $labels.limit }}"
          description: "Reduce the use, or raise the limit. See docs/reference/limits.md."

      - alert: RaftMQSlowDisk
        expr: histogram_quantile(0.99, rate(raftmq_publish_stage_duration_seconds_bucket{stage="sync"}[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to write its log"
          description: "Check what else uses this disk, or move the data folder to a faster one."

      - alert: RaftMQWorkWaits
        expr: raftmq_thread_wait_seconds > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Work waits {{ $value | humanizeDuration }} for the {{ $labels.thread }} thread of {{ $labels.instance }}"
          description: "The replica thread needs processor time, the others a faster disk. See docs/operations/sizing.md."

      - alert: RaftMQParkedMessages
        expr: max by (job) (raftmq_messages{state="parked"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} parked messages"
          description: "The overview says where they are. Remove the cause, then run raftmq queue redrive."

      - alert: RaftMQQueueFull
        expr: sum by (job) (rate(raftmq_refusals_total{error_type=~"queue-full|cluster-full"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} refuses messages, because a queue or the cluster is at its limit"
          description: "Find the queue with raftmq queue list. Start more consumers, or raise the limit."

      - alert: RaftMQInternalErrors
        expr: increase(raftmq_refusals_total{error_type="internal-error"}[15m]) > 0 or increase(raftmq_amqp_errors_total{error_type="541"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had an internal error"
          description: "The log of the node has the details. Please report them."

      - alert: RaftMQFailedLogins
        expr: sum by (job) (increase(raftmq_logins_failed_total[10m])) > 100
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} refuses many logins"
          description: "The audit log names the addresses. A token may have expired, or somebody guesses passwords."

      - alert: RaftMQCertificateExpires
        expr: raftmq_tls_certificate_days_left < 30
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in less than 30 days"
          description: "Renew it with raftmq secure node. See docs/operations/secure-a-cluster.md."
