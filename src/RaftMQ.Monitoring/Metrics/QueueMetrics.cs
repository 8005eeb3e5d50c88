namespace RaftMQ.Monitoring.Metrics;

/// <summary>
/// Writes the metrics of single queues. They have no instruments, so they cost nothing until requested. A response keeps one row
/// for each queue, and nothing for a reader. It takes no grant: all clients of the metrics port are one tenant, so a scrape would
/// wait behind the unread scrapes of others.
/// </summary>
internal static class QueueMetrics
{
    /// <summary>The size of one chunk of the response. The whole response may have many megabytes.</summary>
    private const int ChunkBytes = 16 * 1024;

    /// <summary>The memory of a <see cref="Row"/>, without an escaped name.</summary>
    private const int BytesPerRow = 320;

    private static readonly byte[] BeforeLag = Encoding.UTF8.GetBytes(MetricTable.ReaderLag.PrometheusName + "{");
    private static readonly byte[] BeforeReader = [.. "\",reader=\""u8];
    private static readonly byte[] End = [.. "\"}"u8];

    public static async Task WriteAsync(
        MessageTotals source, QueueSelection selection, PipeWriter output, IClientConnection client)
    {
        List<Row> queues = await ReadAsync(source, selection, MetricTable.QueueLabel, client);
        await WriteCountsAsync(queues, MessageMetric.All.Select(Family.Of), output, client.Aborted);
        await WriteLagsAsync(queues, output, client.Aborted);
    }

    public static async Task WriteAsync(
        MessageTotals source, QueueSelection selection, string label, IEnumerable<Family> metrics,
        PipeWriter output, IClientConnection client) =>
        await WriteCountsAsync(await ReadAsync(source, selection, label, client), metrics, output, client.Aborted);

    private static async Task WriteCountsAsync(
        List<Row> queues, IEnumerable<Family> metrics, PipeWriter output, CancellationToken cancellation)
    {
        var chunk = new ArrayBufferWriter<byte>();
        foreach (Family metric in metrics)
        {
            PrometheusText.WriteHead(chunk, metric.Name, metric.Type, metric.Help);
            foreach ((string labels, MessageMetric.Value value) in metric.Series)
            {
                string own = labels.Length == 0 ? "" : labels + ",";
                byte[] begin = Encoding.UTF8.GetBytes($"{metric.Name}{{{own}");
                foreach (Row queue in queues.Where(each => !value.IsRare || value.Of(each.Counts) != 0))
                {
                    PrometheusText.WriteSample(chunk, [begin, queue.BeforeName, queue.Name, End], value.Of(queue.Counts));
                    await SendIfFullAsync(chunk, output, cancellation);
                }
            }
        }

        await output.WriteAsync(chunk.WrittenMemory, cancellation);
    }

    private static async Task WriteLagsAsync(List<Row> queues, PipeWriter output, CancellationToken cancellation)
    {
        var chunk = new ArrayBufferWriter<byte>();
        PrometheusText.WriteHead(chunk, MetricTable.ReaderLag.PrometheusName, "gauge", MetricTable.ReaderLag.Help);
        foreach (Row queue in queues)
        {
            foreach ((Utf8Text reader, long lag) in queue.Lags)
            {
                ReadOnlyMemory<byte> name = PrometheusText.Escaped(reader.Bytes);
                PrometheusText.WriteSample(chunk, [BeforeLag, queue.BeforeName, queue.Name, BeforeReader, name, End], lag);
                await SendIfFullAsync(chunk, output, cancellation);
            }
        }

        await output.WriteAsync(chunk.WrittenMemory, cancellation);
    }

    private static async ValueTask SendIfFullAsync(ArrayBufferWriter<byte> chunk, PipeWriter output, CancellationToken aborted)
    {
        if (chunk.WrittenCount >= ChunkBytes)
        {
            await output.WriteAsync(chunk.WrittenMemory, aborted);
            chunk.ResetWrittenCount();
        }
    }

    /// <summary>Only copies the counts on the replica's thread. Filtering and formatting there would delay commits.</summary>
    private static async Task<List<Row>> ReadAsync(
        MessageTotals source, QueueSelection selection, string label, IClientConnection client)
    {
        List<Row> rows = [];
        VirtualHostList? hosts = null;
        Dictionary<uint, byte[]>? labels = null;
        return await source.ReadInStepsAsync(QueuesOf, Add, client.Aborted) ? rows
            : throw new ProblemException(new Problem(Reason.NotReady));

        IEnumerable<(QueueName, MessageCounts, IEnumerable<(Utf8Text, long)>)> QueuesOf(QueueEngine engine)
        {
            hosts = engine.VirtualHosts();

            // Each device has a session, so the sessions of a fleet would have too many series.
            return engine.QueueViews().Where(queue => queue.IsVisible && queue.Role != QueueRole.Session)
                .Select(queue => (queue.Name, queue.Counts, engine.FindStream(queue.Id) is { } stream ? LagsOf(stream) : []));
        }

        void Add((QueueName Name, MessageCounts Counts, IEnumerable<(Utf8Text, long)> Lags) queue)
        {
            labels ??= hosts!.Where(host => selection.HasHost($"{host.Name}")).ToDictionary(
                host => host.Id,
                host => Encoding.UTF8.GetBytes($"vhost=\"{PrometheusText.Escaped($"{host.Name}")}\",{label}=\""));
            if (labels.TryGetValue(queue.Name.VirtualHost, out byte[]? beforeName) && selection.HasQueue(queue.Name))
            {
                ReadOnlyMemory<byte> name = PrometheusText.Escaped(queue.Name.Utf8);
                client.PayForResponse(BytesPerRow + (name.Equals(queue.Name.Utf8) ? 0 : name.Length));
                rows.Add(new Row(beforeName, name, queue.Counts, queue.Lags));
            }
        }
    }

    /// <summary>The offsets and the gaps are immutable, so any thread may enumerate the result later.</summary>
    private static IEnumerable<(Utf8Text, long)> LagsOf(StreamView stream)
    {
        OffsetGaps gaps = stream.Gaps;
        long end = stream.NextOffset;
        return stream.Readers.Select(reader => (reader.Key, gaps.CountBetween(reader.Value, end)));
    }

    /// <summary>A metric as Prometheus sees it.</summary>
    /// <param name="Series">The series of one queue. Their labels lack the virtual host and the queue.</param>
    public sealed record Family(string Name, string Type, string Help, (string Labels, MessageMetric.Value Value)[] Series)
    {
        public static Family Of(MessageMetric metric) => new(
            metric.OfQueue.PrometheusName, metric.OfQueue.Kind == MetricKind.Counter ? "counter" : "gauge", metric.OfQueue.Help,
            [.. metric.Values.Select(value => (PrometheusText.LabelsOf(metric.Total.Tags(value.Labels)), value))]);
    }

    /// <param name="BeforeName">The labels up to the name of the queue. The queues of a virtual host share this array.</param>
    private sealed record Row(
        byte[] BeforeName, ReadOnlyMemory<byte> Name, MessageCounts Counts, IEnumerable<(Utf8Text Reader, long Lag)> Lags);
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
