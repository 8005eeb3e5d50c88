using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// The deliveries of a session that are not yet written to its socket. Bodies that were evicted from memory are read from disk
/// first.
/// </summary>
internal sealed class SimulatedOutbox(SimulatedCluster cluster, SimulatedProcess process)
{
    private readonly List<(Delivery Delivery, MessageContent? Content)> _waiting = [];
    private Delivery[] _loading = [];

    public IEnumerable<Delivery> Unsent => _waiting.Select(waiting => waiting.Delivery);

    public void Add(in Delivery delivery, ReadOnlyMemory<byte> content) =>
        _waiting.Add((delivery, content.IsEmpty ? null : MessageContent.Of(content)));

    /// <summary>Returns the next deliveries, up to the first delivery whose body is not loaded.</summary>
    public List<Delivery> Send(int max)
    {
        var sent = new List<Delivery>();
        while (sent.Count < max && _waiting is [(var delivery, { } content), ..])
        {
            RequirePublishedBody(delivery, content);
            sent.Add(delivery);
            _waiting.RemoveAt(0);
        }

        if (sent.Count < max && _waiting.Count > 0 && _loading.Length == 0)
        {
            _loading = [.. _waiting.Where(waiting => waiting.Content is null).Select(waiting => waiting.Delivery)];
            var load = new PendingMessages(
                queues => [.. _loading.Where(delivery => queues.IsHeldBy(delivery))], ReadConsistency.Uncommitted);
            load.Owner = this;
            process.Post(new RequestInput(load));
        }

        return sent;
    }

    /// <summary>
    /// Called when a read of message bodies has ended. If the read was refused, the next <see cref="Send"/> retries.
    /// </summary>
    public void OnLoaded(in ReadResult<IReadOnlyList<ReceivedMessage>> result)
    {
        if (result.Outcome == RequestOutcome.Replied)
        {
            foreach ((Delivery delivery, MessageContent content) in result.Value!)
            {
                _waiting[_waiting.FindIndex(waiting => waiting.Delivery == delivery)] = (delivery, content);
            }

            int gone = _waiting.RemoveAll(waiting => waiting.Content is null && _loading.Contains(waiting.Delivery));
            cluster.Situations.Count(Situation.BodyGoneDuringRead, gone);
        }

        _loading = [];
    }

    private void RequirePublishedBody(in Delivery delivery, in MessageContent content)
    {
        cluster.Findings.Checks++;
        ReadOnlyMemory<byte> payload = cluster.Model.Outputs.PayloadAt(process.Node, delivery.Message.Entry);
        if (!content.Body.Span.SequenceEqual(MessageContent.Of(payload, delivery.Message).Body.Span))
        {
            cluster.Findings.Report("I14", $"node {process.Node.Id} sends {delivery} with another body than was published");
        }
    }
}
