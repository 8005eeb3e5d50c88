# Alert rules for Prometheus (docs/operations/monitoring.md). Give each cluster a job of its own.
# Each rule has a test in alerts.test.yml. Run scripts/alert-tests after a change.
groups:
  # Clients that stand still must page within two minutes, so this group does not wait for the global interval.
  - name: raftmq
    interval: 15s
    rules:
      - alert: RaftMQNodeDown
        expr: up == 0 and on (job, instance) last_over_time(raftmq_node_info[1d])
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot read the metrics of {{ $labels.instance }}"
          description: "Check that the node runs, and that the token of Prometheus has not expired."

      # The job may have targets that are no nodes. Pods without an address are no targets at all. A cluster that was removed
      # on purpose looks the same, so a missing target counts only for an hour.
      - alert: RaftMQClusterDown
        expr: max by (job) (last_over_time(raftmq_node_info[1h]) or (up and on (job, instance) last_over_time(raftmq_node_info[1d]))) unless on (job) raftmq_node_info
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot read the metrics of any node of {{ $labels.job }}"
          description: "Run raftmq cluster status. If the cluster works, check the token of Prometheus."

      # The average also finds a cluster that is ready only for moments. A standby is never ready. If Prometheus reaches
      # only standbys, it counts whether they hear a leader.
      - alert: RaftMQNoNodeReady
        expr: avg_over_time((max by (job) (raftmq_node_ready unless raftmq_node_standby == 1) or max by (job) (raftmq_raft_has_leader))[1m:5s]) < 0.5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} can serve clients"
          description: "Run raftmq top, which says why. Usually a majority of the nodes is down or cut off, or their disks hang."

      # Every ready node reports the problems of the whole cluster. The problems of a node that is not ready only say why it is
      # not. The subquery keeps a short gap from ending the alert.
      - alert: RaftMQCriticalProblem
        expr: max by (job, code) (max_over_time((raftmq_problems{severity="critical"} and on (job, instance) raftmq_node_ready == 1)[30s:5s])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has the critical problem {{ $labels.code }}"
          description: "Run raftmq top, which describes the problem and says what to do."

      - alert: RaftMQProblem
        expr: max by (job, code, member) (max_over_time((raftmq_problems{severity="warning"} and on (job, instance) raftmq_node_ready == 1)[30s:5s])) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has the problem {{ $labels.code }}{{ with $labels.member }} at node {{ . }}{{ end }}"
          description: "Run raftmq top, which describes the problem and says what to do."

      # A rolling restart takes the reserve for some minutes. The cause of a longer loss warns earlier, as a RaftMQProblem.
      - alert: RaftMQNoReserve
        expr: max by (job, member) (max_over_time((raftmq_member_may_stop and on (job, instance) raftmq_node_ready == 1)[30s:5s])) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} cannot afford to lose node {{ $labels.member }}"
          description: "Do not stop that node. Run raftmq cluster status, which says why and what to do."

      - alert: RaftMQBackupIsOld
        expr: time() - max by (job) (raftmq_last_backup_timestamp_seconds) > 26 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old"
          description: "Find out why the backup job has stopped, and run raftmq backup."

      - alert: RaftMQNoBackup
        expr: count by (job) (raftmq_node_ready and on (job) raftmq_node_ready offset 26h) unless count by (job) (last_over_time(raftmq_last_backup_timestamp_seconds[26h]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has run for more than a day, and no node has written a backup"
          description: "Run raftmq backup each day. If this cluster needs no backup, silence this alert."

      - alert: RaftMQTwoClusters
        expr: sum by (job) (raftmq_raft_role{role="leader"}) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has several leaders, so its nodes are not one cluster"
          description: "Run raftmq cluster status at each node, and stop the nodes of the old cluster."

      - alert: RaftMQNodeNotReady
        expr: raftmq_node_ready == 0 unless raftmq_node_standby == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but cannot serve clients"
          description: "GET /healthz/ready on this node says why."

      - alert: RaftMQFrequentElections
        expr: max by (job) (increase(raftmq_raft_leader_changes_total[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} changes often"
          description: "Look for slow disks, busy processors and lost packets."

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
          description: "For the replica thread, give the node more processor time. For the other threads, use a faster disk. See docs/operations/sizing.md#which-limit-is-near."

      - alert: RaftMQQueueFull
        expr: sum by (job) (rate(raftmq_refusals_total{error_type=~"queue-full|cluster-full"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} refuses messages, because a queue or the cluster is at its limit"
          description: "Find the queue with raftmq queue list. Start more consumers, or raise the limit."

      - alert: RaftMQInternalErrors
        expr: sum by (job, instance) (increase(raftmq_refusals_total{error_type="internal-error"}[15m]) or increase(raftmq_amqp_errors_total{error_type="541"}[15m])) > 0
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

  # Every node reports the whole cluster, so these rules take the maximum. A node that is cut off has old values, so a node
  # counts only if it was ready in the last minute. The minute keeps an election from ending an alert.
  # raftmq_diagnoses counts the findings that the console shows. It omits muted findings, and queues that are meant to drop.
  - name: raftmq-messages
    rules:
      - alert: RaftMQMessagesDropped
        expr: max by (job) (raftmq_diagnoses{state="losing",severity="warning"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        labels: {severity: warning}
        annotations:
          summary: "Queues of {{ $labels.job }} drop messages (affected queues: {{ $value }})"
          description: "Run raftmq top to find the queues, and raftmq drops to see the reasons. If the drops are intended, run raftmq queue mute NAME losing."

      - alert: RaftMQUnroutableMessages
        expr: max by (job) (raftmq_diagnoses{state="unroutable",severity="warning"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        labels: {severity: warning}
        annotations:
          summary: "Exchanges of {{ $labels.job }} drop messages that match no binding (affected exchanges: {{ $value }})"
          description: "Run raftmq drops to see the routing keys. If the drops are intended, run raftmq exchange mute NAME unroutable."

      - alert: RaftMQNoDeadLetterRoute
        expr: max by (job) (raftmq_diagnoses{state="no-dead-letter-route",severity="warning"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queues of {{ $labels.job }} have no route for their dead letters (affected queues: {{ $value }})"
          description: "Run raftmq top to find the queues. Create the dead-letter exchange or queue, and bind it. raftmq drops shows what was lost."

      - alert: RaftMQMessagesFail
        expr: max by (job) (raftmq_diagnoses{state="failing",severity="warning"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queues of {{ $labels.job }} have messages that fail repeatedly (affected queues: {{ $value }})"
          description: "Run raftmq top to find the queues. Fix the consumer, move the message, or set a failure limit."

      # Finds many messages that each fail a few times. RaftMQMessagesFail does not see them.
      - alert: RaftMQManyRedeliveries
        expr: max by (job) (rate(raftmq_messages_redelivered_total[5m]) / rate(raftmq_messages_delivered_total[5m]) and rate(raftmq_messages_redelivered_total[5m]) > 1) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the deliveries of {{ $labels.job }} are redeliveries"
          description: "Run raftmq top. Look for consumers that requeue messages, crash or time out."

      - alert: RaftMQNoConsumer
        expr: max by (job) (raftmq_diagnoses{state="no-consumer",severity="warning"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queues of {{ $labels.job }} have many messages and no consumer (affected queues: {{ $value }})"
          description: "Run raftmq top to find the queues. Start their consumers, or run raftmq queue mute NAME no-consumer."

      # Compares the lowest backlog of the last 15 minutes with that of the 15 minutes before. So bursts that drain do not count.
      - alert: RaftMQBacklogGrows
        expr: max by (job) (sum by (job, instance) (min_over_time(raftmq_messages{state=~"ready|blocked"}[15m]) - min_over_time(raftmq_messages{state=~"ready|blocked"}[15m] offset 15m))) > 1000
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The backlog of {{ $labels.job }} keeps growing, by {{ $value | humanize }} messages in 15 minutes"
          description: "Run raftmq top to find the queues. Start more consumers, or make them faster."

      - alert: RaftMQParkedMessages
        expr: max by (job) (raftmq_messages{state="parked"} and on (job, instance) raftmq_diagnoses{state="parked",severity="warning"} > 0 and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} parked messages"
          description: "Run raftmq top to find their queues. Remove the cause, then run raftmq queue redrive."

      - alert: RaftMQDelayedMessagesOverdue
        expr: max by (job) (raftmq_diagnoses{state="exchange-overdue",severity="warning"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Delayed exchanges of {{ $labels.job }} have overdue messages (affected exchanges: {{ $value }})"
          description: "Run raftmq top to find the exchanges. Their messages usually wait for space in a full queue."

      # resets() counts how often the lag has fallen. The lag of a reader that keeps up falls again and again.
      - alert: RaftMQStreamReaderStopped
        expr: max by (job) (raftmq_stream_lag and min_over_time(raftmq_stream_lag[15m]) > 100 and delta(raftmq_stream_lag[15m]) > 0 and resets(raftmq_stream_lag[15m]) == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A stream reader of {{ $labels.job }} is {{ $value | humanize }} messages behind, and its lag only grows"
          description: "Find the reader with raftmq queue offsets list. Start the reader. If the reader is permanently gone, delete its offset."

      # Offsets are stored once a second, so a reader of a busy stream always lags. One minute of publishes is allowed.
      - alert: RaftMQStreamReaderLags
        expr: max by (job) (raftmq_stream_lag > 1000 and raftmq_stream_lag > 60 * rate(raftmq_messages_published_total[5m]) and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A stream reader of {{ $labels.job }} is {{ $value | humanize }} messages behind"
          description: "Find the reader with raftmq queue offsets list. Start it or make it faster, before the retention removes its messages."

      # The warnings that have no rule of their own, such as growing and stopped. For full, see RaftMQQueueFull.
      - alert: RaftMQOtherDiagnosis
        expr: max by (job, state) (raftmq_diagnoses{severity="warning",state!~"losing|unroutable|no-dead-letter-route|failing|no-consumer|parked|exchange-overdue|full"} and on (job, instance) max_over_time(raftmq_node_ready[1m]) == 1) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Queues or exchanges of {{ $labels.job }} have the warning {{ $labels.state }} (affected queues or exchanges: {{ $value }})"
          description: "Run raftmq top to see their names, and raftmq queue explain to see what to do."
