namespace RaftMQ.Monitoring.Metrics;

/// <summary>Writes the metrics of single queues. They have no instruments, so they cost nothing until requested.</summary>
internal static class QueueMetrics
{
    /// <summary>The size of one chunk of the response. The whole response may have many megabytes.</summary>
    private const int ChunkBytes = 64 * 1024;

    public static Task WriteAsync(
        MessageTotals source, QueueSelection selection, PipeWriter output, CancellationToken cancellation)
    {
        IEnumerable<(string, MessageMetric)> metrics = MessageMetric.All.Select(
            metric => (PrometheusText.NameOf($"raftmq.queue.{metric.Name}", metric.Unit, metric.IsCounter), metric));
        return WriteAsync(source, selection, "messaging_destination_name", metrics, output, cancellation);
    }

    /// <param name="metrics">Each metric with its name in Prometheus.</param>
    public static async Task WriteAsync(
        MessageTotals source, QueueSelection selection, string label, IEnumerable<(string, MessageMetric)> metrics,
        PipeWriter output, CancellationToken cancellation)
    {
        (byte[] Labels, MessageCounts Counts)[] selected = await ReadAsync(source, selection, label);
        var chunk = new ArrayBufferWriter<byte>();
        foreach ((string name, MessageMetric metric) in metrics)
        {
            PrometheusText.WriteHead(chunk, name, metric.IsCounter ? "counter" : "gauge", metric.Help);
            foreach (MessageMetric.Value value in metric.Values)
            {
                string own = value.Tags.Length == 0 ? "" : PrometheusText.LabelsOf(value.Tags) + ",";
                byte[] begin = Encoding.UTF8.GetBytes($"{name}{{{own}");
                for (int next = 0; next < selected.Length;)
                {
                    next = Fill(chunk, begin, value, metric.IsRare || value.IsRare, selected, next);
                    await output.WriteAsync(chunk.WrittenMemory, cancellation);
                    chunk.ResetWrittenCount();
                }
            }
        }

        await output.WriteAsync(chunk.WrittenMemory, cancellation);
    }

    /// <summary>Writes one sample for each queue, until the chunk is full.</summary>
    /// <returns>The index of the first queue that is not written yet.</returns>
    private static int Fill(
        ArrayBufferWriter<byte> chunk, byte[] begin, MessageMetric.Value value, bool omitsZero,
        (byte[] Labels, MessageCounts Counts)[] queues, int next)
    {
        for (; next < queues.Length && chunk.WrittenCount < ChunkBytes; next++)
        {
            long number = value.Of(queues[next].Counts);
            if (number != 0 || !omitsZero)
            {
                PrometheusText.WriteSample(chunk, begin, queues[next].Labels, number);
            }
        }

        return next;
    }

    private static async Task<(byte[] Labels, MessageCounts Counts)[]> ReadAsync(
        MessageTotals source, QueueSelection selection, string label)
    {
        // Only copy the counts on the replica's thread. Filtering and formatting there would delay commits.
        State state = await source.ReadAsync(engine =>
        {
            var all = new List<(QueueName Name, MessageCounts Counts)>(engine.QueueCount);
            all.AddRange(engine.Counts());
            return new State(all, [.. engine.VirtualHosts()]);
        }) ?? throw new ProblemException(new Problem(Reason.NotReady));
        Dictionary<uint, string> hosts = state.Hosts.Where(host => selection.HasHost(host.Name.ToString()))
            .ToDictionary(host => host.Id, host => PrometheusText.Escaped(host.Name.ToString()));
        return
        [
            .. state.Queues.Where(queue => hosts.ContainsKey(queue.Name.VirtualHost) && selection.HasQueue(queue.Name))
                .Select(queue => (LabelsOf(queue.Name, hosts[queue.Name.VirtualHost], label), queue.Counts)),
        ];
    }

    private static byte[] LabelsOf(QueueName queue, string host, string label) =>
        Encoding.UTF8.GetBytes($"vhost=\"{host}\",{label}=\"{PrometheusText.Escaped(queue.ToString())}\"}}");

    private sealed record State(List<(QueueName Name, MessageCounts Counts)> Queues, VirtualHostInfo[] Hosts);
}

/// <summary>The queues whose metrics a client asks for. An empty list selects everything.</summary>
/// <param name="names">Names of queues. A name that ends with <c>*</c> is a prefix.</param>
public sealed class QueueSelection(IEnumerable<string> names, IReadOnlyCollection<string> virtualHosts)
{
    private readonly (byte[] Text, bool IsPrefix)[] _names =
        [.. names.Select(name => (Encoding.UTF8.GetBytes(name.EndsWith('*') ? name[..^1] : name), name.EndsWith('*')))];

    internal bool HasHost(string name) => virtualHosts.Count == 0 || virtualHosts.Contains(name);

    internal bool HasQueue(QueueName queue)
    {
        foreach ((byte[] text, bool isPrefix) in _names)
        {
            if (isPrefix ? queue.Utf8.Span.StartsWith(text) : queue.Utf8.Span.SequenceEqual(text))
            {
                return true;
            }
        }

        return _names.Length == 0;
    }
}
