namespace RaftMQ.Monitoring.Metrics;

/// <summary>
/// The metrics of RabbitMQ's Prometheus plugin that common alert rules use. In RabbitMQ only the node that leads a queue reports
/// the queue, and rules add up all nodes. So here only the leader reports the values of the cluster.
/// </summary>
internal sealed class RabbitMqMetrics(MessageTotals totals, NodeMonitor monitor, ClientDirectory clients)
{
    /// <summary>The gauges of a queue, without the prefix of their endpoint.</summary>
    private static readonly (string Name, string Help, Func<MessageCounts, long> Of)[] OfQueue =
    [
        ("queue_messages", "Ready, unacknowledged and parked messages, and waiting dead letters", counts => counts.Depth.Total),
        ("queue_messages_ready", "Messages that wait for their delivery", counts => counts.Depth.Ready),
        ("queue_messages_unacked", "Messages that were delivered and are not acked yet", counts => counts.Held),
        ("queue_consumers", "Consumers of the queues", counts => counts.Consumers),
    ];

    /// <summary>A former leader that is cut off is not ready, so it does not report beside its successor.</summary>
    private bool ReportsCluster => monitor.Status.Role == Role.Leader && monitor.WhyNotReady() is null;

    /// <summary>Writes what RabbitMQ's <c>/metrics</c> has: the node, and the sums over all queues.</summary>
    public void Write(IBufferWriter<byte> output)
    {
        MessageTotals.Reading? state = totals.Latest;
        WriteNode(output, "aggregated", state);
        if (ReportsCluster && state?.Totals is { } sums)
        {
            Array.ForEach(OfQueue, gauge => Write(output, gauge.Name, gauge.Help, gauge.Of(sums)));
        }
    }

    /// <summary>Writes what RabbitMQ's <c>/metrics/per-object</c> or <c>/metrics/detailed</c> has.</summary>
    /// <exception cref="ProblemException">This node leads, and cannot read its queues now.</exception>
    public async Task WriteQueuesAsync(
        bool isDetailed, QueueSelection selection, PipeWriter output, IClientConnection client)
    {
        var head = new ArrayBufferWriter<byte>();
        if (isDetailed)
        {
            WriteIdentity(head, "detailed");
        }
        else
        {
            await totals.RefreshAsync();
            WriteNode(head, "per-object", totals.Latest);
        }

        if (ReportsCluster)
        {
            string prefix = isDetailed ? "rabbitmq_detailed_" : "rabbitmq_";
            IEnumerable<QueueMetrics.Family> metrics = OfQueue.Select(
                gauge => new QueueMetrics.Family(prefix + gauge.Name, "gauge", gauge.Help, [("", new(gauge.Of))]));
            await QueueMetrics.WriteAsync(totals, selection, "queue", metrics, output, client);
        }

        await output.WriteAsync(head.WrittenMemory, client.Aborted);
    }

    /// <summary>Writes a metric with one series. A name that ends with <c>_total</c> is a counter.</summary>
    private static void Write(IBufferWriter<byte> output, string name, string help, long? value, string labels = "")
    {
        if (value is not null)
        {
            string type = name.EndsWith("_total", StringComparison.Ordinal) ? "counter" : "gauge";
            PrometheusText.WriteHead(output, "rabbitmq_" + name, type, help);
            PrometheusText.WriteSample(output, "rabbitmq_" + name, labels, value.Value);
        }
    }

    private void WriteIdentity(IBufferWriter<byte> output, string endpoint)
    {
        Write(output, "identity_info", "Always 1, with the names of the node and the cluster", 1, PrometheusText.LabelsOf(
        [
            new("rabbitmq_node", RabbitMqNames.OfNode(monitor.Node)), new("rabbitmq_cluster", monitor.ClusterId),
            new("rabbitmq_cluster_permanent_id", monitor.ClusterId), new("rabbitmq_endpoint", endpoint),
        ]));
        Write(output, "build_info", "Always 1, with the version of the API and of the program", 1, PrometheusText.LabelsOf(
        [
            new("rabbitmq_version", RabbitMqNames.Version), new("product_name", "RaftMQ"),
            new("product_version", monitor.Version),
        ]));
    }

    private void WriteNode(IBufferWriter<byte> output, string endpoint, MessageTotals.Reading? state)
    {
        WriteIdentity(output, endpoint);
        WriteClients(output);
        WriteResources(output, state);
        NodeStatus status = monitor.Status;
        Write(output, "queues", "Queues on the leader, 0 on other nodes", ReportsCluster ? status.Gauges.Queues : 0);
        if (ReportsCluster)
        {
            Write(output, "unreachable_cluster_peers_count", "Members that do not respond to the leader",
                status.FollowersWithoutStandbys.Count(peer => peer.SilentMs is not null));
            Write(output, "channel_messages_unroutable_dropped_total", "Messages that matched no queue and were dropped",
                state?.Totals is null ? null : state.Unroutable);
            Write(output, "channel_messages_unroutable_returned_total", "Messages that matched no queue and were returned",
                state?.Totals is null ? null : state.Returned);
        }
    }

    private void WriteClients(IBufferWriter<byte> output)
    {
        foreach ((string name, Resource resource) in
            ((string, Resource)[])[("connections", Resource.Connections), ("channels", Resource.Channels)])
        {
            (long opened, long closed) = clients.Counts.ChurnOf(resource);
            Write(output, name, $"AMQP {name} on this node", opened - closed);
            Write(output, $"{name}_opened_total", $"AMQP {name} that were opened on this node", opened);
            Write(output, $"{name}_closed_total", $"AMQP {name} that were closed on this node", closed);
        }

        Write(output, "consumers", "AMQP consumers on this node", clients.All.Sum(
            client => client.Channels.Sum(number => (long)(client.DescribeChannel(number)?.ConsumerCount ?? 0))));
    }

    private void WriteResources(IBufferWriter<byte> output, MessageTotals.Reading? state)
    {
        ProcessFacts process = monitor.MeasureProcess();
        Write(output, "process_resident_memory_bytes", "Resident memory of the process", process.Memory.Used);
        Write(output, "resident_memory_limit_bytes", "Memory that the process may use", process.Memory.Limit);
        Write(output, "process_open_fds", "Open files and sockets", process.Files.Used);
        Write(output, "process_max_fds", "Limit of open files and sockets", process.Files.Limit);
        Write(output, "disk_space_available_bytes", "Space that is left for publishes", process.DiskFreeBytes);
        Write(output, "disk_space_available_limit_bytes", "Always 0: the available space already excludes the reserve", 0);
        Write(output, "alarms_free_disk_space_watermark", "1 if the disk of this node is full", process.IsDiskFull ? 1 : 0);
        Write(output, "alarms_memory_used_watermark", "1 if a virtual host gets no more memory",
            state?.Totals is null ? null : state.LacksMemory ? 1 : 0);
        Write(output, "alarms_file_descriptor_limit", "1 if the node has reached its limit of client connections",
            process.Sockets.Used >= process.Sockets.Limit ? 1 : 0);
    }
}
