namespace RaftMQ.Monitoring.Metrics;

/// <summary>Writes the metrics of single queues. They have no instruments, so they cost nothing until requested.</summary>
internal static class QueueMetrics
{
    /// <summary>The size of one chunk of the response. The whole response may have many megabytes.</summary>
    private const int ChunkBytes = 64 * 1024;

    private const string QueueLabel = "messaging_destination_name";

    public static async Task WriteAsync(
        MessageTotals source, QueueSelection selection, PipeWriter output, CancellationToken cancellation)
    {
        IEnumerable<(string, MessageMetric)> metrics = MessageMetric.All.Select(
            metric => (PrometheusText.NameOf($"raftmq.queue.{metric.Name}", metric.Unit, metric.IsCounter), metric));
        State state = await ReadAsync(source);
        await WriteAsync(state.Select(state.Queues, selection, QueueLabel), metrics, output, cancellation);

        // A reader is written like a queue with a further label, whose ready messages are the lag.
        var lag = new MessageMetric("", "", "Messages that a named reader has not read", new MessageMetric.Value(c => c.Ready));
        await WriteAsync(
            state.Select(state.Readers, selection, QueueLabel), [("raftmq_queue_reader_lag", lag)], output, cancellation);
    }

    /// <param name="metrics">Each metric with its name in Prometheus.</param>
    public static async Task WriteAsync(
        MessageTotals source, QueueSelection selection, string label, IEnumerable<(string, MessageMetric)> metrics,
        PipeWriter output, CancellationToken cancellation)
    {
        State state = await ReadAsync(source);
        await WriteAsync(state.Select(state.Queues, selection, label), metrics, output, cancellation);
    }

    /// <summary>The readers that have stored an offset in a stream; none for another queue.</summary>
    public static (Utf8Text Name, long Lag)[] ReadersOf(QueueEngine engine, QueueView queue) =>
        queue.Settings.IsStream && engine.FindStream(queue.Id) is { } stream
            ? [.. stream.StoredOffsets.Select(reader => (reader.Key, stream.LagOf(reader.Value)))] : [];

    private static async Task WriteAsync(
        (byte[] Labels, MessageCounts Counts)[] selected, IEnumerable<(string, MessageMetric)> metrics, PipeWriter output,
        CancellationToken cancellation)
    {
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

    /// <summary>Only copies the counts on the replica's thread. Filtering and formatting there would delay commits.</summary>
    private static async Task<State> ReadAsync(MessageTotals source)
    {
        var state = new State([], [], []);
        return await source.ReadInStepsAsync(SeriesOf, each => (each.Reader is null ? state.Queues : state.Readers).Add(each))
            ? state : throw new ProblemException(new Problem(Reason.NotReady));

        IEnumerable<Series> SeriesOf(QueueEngine engine)
        {
            state.Hosts.AddRange(engine.VirtualHosts());
            foreach (QueueView queue in engine.QueueViews().Where(queue => queue.IsVisible))
            {
                (Utf8Text Name, long Lag)[] readers = ReadersOf(engine, queue);
                yield return new(queue.Name, queue.Counts);
                foreach ((Utf8Text name, long lag) in readers)
                {
                    yield return new(queue.Name, new() { Ready = lag }, name);
                }
            }
        }
    }

    private readonly record struct Series(QueueName Queue, MessageCounts Counts, Utf8Text? Reader = null);

    private sealed record State(List<Series> Queues, List<Series> Readers, List<VirtualHostInfo> Hosts)
    {
        public (byte[] Labels, MessageCounts Counts)[] Select(IEnumerable<Series> all, QueueSelection selection, string label)
        {
            Dictionary<uint, string> hosts = Hosts.Where(host => selection.HasHost(host.Name.ToString()))
                .ToDictionary(host => host.Id, host => PrometheusText.Escaped(host.Name.ToString()));
            return
            [
                .. from series in all
                   where hosts.ContainsKey(series.Queue.VirtualHost) && selection.HasQueue(series.Queue)
                   let queue = $"{label}=\"{PrometheusText.Escaped($"{series.Queue}")}\""
                   let reader = series.Reader is { } name ? $",reader=\"{PrometheusText.Escaped($"{name}")}\"" : ""
                   let labels = $"vhost=\"{hosts[series.Queue.VirtualHost]}\",{queue}{reader}}}"
                   select (Encoding.UTF8.GetBytes(labels), series.Counts),
            ];
        }
    }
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
