using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;

namespace RaftMQ.Http.Metrics;

/// <summary>
/// Writes the metrics of single queues. They are no instruments, so they cost nothing until
/// somebody asks for them.
/// </summary>
internal static class QueueMetrics
{
    /// <summary>The answer is sent in pieces, because it may have many megabytes.</summary>
    private const int PieceBytes = 64 * 1024;

    public static async Task WriteAsync(
        MessageTotals source, QueueSelection selection, PipeWriter output, CancellationToken clientGone)
    {
        (byte[] Labels, MessageCounts Counts)[] selected = await ReadAsync(source, selection);
        var piece = new ArrayBufferWriter<byte>();
        foreach (MessageMetric metric in MessageMetric.All)
        {
            string name = PrometheusText.NameOf($"raftmq.queue.{metric.Name}", metric.Unit, metric.IsCounter);
            PrometheusText.WriteHead(piece, name, metric.IsCounter ? "counter" : "gauge", metric.Help);
            foreach (MessageMetric.Value value in metric.Values)
            {
                string own = value.Tags.Length == 0 ? "" : PrometheusText.LabelsOf(value.Tags) + ",";
                byte[] begin = Encoding.UTF8.GetBytes($"{name}{{{own}");
                for (int next = 0; next < selected.Length;)
                {
                    next = Fill(piece, begin, value, metric.IsRare, selected, next);
                    await output.WriteAsync(piece.WrittenMemory, clientGone);
                    piece.ResetWrittenCount();
                }
            }
        }

        await output.WriteAsync(piece.WrittenMemory, clientGone);
    }

    /// <returns>The first queue that is not written yet.</returns>
    private static int Fill(
        ArrayBufferWriter<byte> piece, byte[] begin, MessageMetric.Value value, bool omitsZero,
        (byte[] Labels, MessageCounts Counts)[] queues, int next)
    {
        for (; next < queues.Length && piece.WrittenCount < PieceBytes; next++)
        {
            long number = value.Of(queues[next].Counts);
            if (number != 0 || !omitsZero)
            {
                PrometheusText.WriteSample(piece, begin, queues[next].Labels, number);
            }
        }

        return next;
    }

    private static async Task<(byte[] Labels, MessageCounts Counts)[]> ReadAsync(MessageTotals source, QueueSelection selection)
    {
        // The replica's thread only copies. Filtering and text would delay commits.
        State state = await source.ReadAsync(engine =>
        {
            var all = new List<(QueueName Name, MessageCounts Counts)>(engine.QueueCount);
            all.AddRange(engine.Counts());
            return new State(all, [.. engine.VirtualHosts()]);
        }) ?? throw new ProblemException(new Problem(Reason.NotReady));
        Dictionary<uint, string> hosts = state.Hosts.Where(host => selection.HasHost(host.Name.ToString()))
            .ToDictionary(host => host.Number, host => PrometheusText.Escaped(host.Name.ToString()));
        return
        [
            .. state.Queues.Where(queue => hosts.ContainsKey(queue.Name.VirtualHost) && selection.HasQueue(queue.Name))
                .Select(queue => (LabelsOf(queue.Name, hosts[queue.Name.VirtualHost]), queue.Counts)),
        ];
    }

    private static byte[] LabelsOf(QueueName queue, string host) =>
        Encoding.UTF8.GetBytes($"vhost=\"{host}\",messaging_destination_name=\"{PrometheusText.Escaped(queue.ToString())}\"}}");

    private sealed record State(List<(QueueName Name, MessageCounts Counts)> Queues, VirtualHostInfo[] Hosts);
}
