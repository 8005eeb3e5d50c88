using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// Reads a stream on all nodes, from their local states. All nodes must show the same message at each offset, with the body that
/// was published (I26).
/// </summary>
internal sealed class StreamReaders(SimulatedCluster cluster, QueueName stream, RandomSource random)
{
    private readonly Dictionary<(uint Queue, long Offset), Message> _seen = [];

    /// <summary>Sometimes lets a node read from a random offset, or wait at the end of the stream.</summary>
    public void MayRead(SimulatedNode node)
    {
        if (random.Percent(30) && node.Replica?.Machine.FindStream(stream) is { } view)
        {
            long offset = random.Between(view.FirstOffset, view.NextOffset);
            PendingRequest request = offset == view.NextOffset ? new PendingStreamPoll(view.Id, offset, waitMs: 500)
                : new PendingMessages(state => state.FindStream(stream)?.Read(offset, 10, 4_096) ?? [], ReadConsistency.Local);
            request.Owner = this;
            node.Process!.Post(new RequestInput(request));
        }
    }

    public void OnEnded(PendingRequest request, SimulatedNode node)
    {
        foreach ((Delivery delivery, MessageContent content) in (request as PendingMessages)?.Result.Value ?? [])
        {
            cluster.Findings.Checks++;

            // Packing may end the sharing of a body. No client can see that.
            (Message message, long offset) = (delivery.Message.Unshared(), delivery.StreamOffset!.Value);
            _seen.TryAdd((delivery.Queue, offset), message);
            ReadOnlyMemory<byte> payload = cluster.Model.Outputs.PayloadAt(node, message.Entry);
            cluster.Model.Outputs.RequireCommitted(node, message.Entry, "a message of a stream");
            if (_seen[(delivery.Queue, offset)] != message
                || !content.Body.Span.SequenceEqual(MessageContent.Of(payload, message).Body.Span))
            {
                cluster.Findings.Report("I26", $"node {node.Id} reads a wrong message at offset {offset} of {stream}");
            }

            cluster.Situations.CountIf(
                !node.Replica!.Core.Log.TryGet(new LogIndex(message.Entry), out _), Situation.StreamReadFromDisk);
        }
    }
}
