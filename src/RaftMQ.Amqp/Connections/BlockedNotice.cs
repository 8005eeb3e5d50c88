using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Tells a client that publishes when the cluster has no space for messages, and when it has some
/// again (<c>connection.blocked</c>, an extension of RabbitMQ).
/// </summary>
/// <param name="queues">The node.</param>
/// <param name="outbox">What is sent to the client.</param>
internal sealed class BlockedNotice(IConsumerService queues, Outbox outbox)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private int _isBlocked;

    /// <summary>Whether the client knows these methods.</summary>
    public bool IsWanted { get; set; }

    /// <summary>A message of the client was refused.</summary>
    public void OnRefused(RequestOutcome outcome, in RequestResult reply, uint virtualHost, int bytes)
    {
        string? what = outcome switch
        {
            RequestOutcome.DiskFull => "disk",
            _ when reply.Resource == Resource.MemoryBytes => "memory",
            _ when reply.Refusal == Refusal.LimitReached && ResourceRow.Of(reply.Resource).IsSpace =>
                $"space within the limits of the {(reply.Scope == LimitScope.VirtualHost ? "virtual host" : "cluster")}",
            _ => null,
        };
        if (IsWanted && what is not null && Interlocked.Exchange(ref _isBlocked, 1) == 0)
        {
            outbox.Send(FrameWriter.Method(
                0, AmqpMethod.ConnectionBlocked, writer => writer.ShortText($"low on {what}; consume messages to free space")));
            _ = UnblockAsync(virtualHost, bytes);
        }
    }

    private async Task UnblockAsync(uint virtualHost, int bytes)
    {
        // Memory is asked for with a margin, because the message may go to several queues.
        long AmountOf(Resource resource) => resource == Resource.Messages ? 1 : resource == Resource.Bytes ? bytes : 16 * 1024;
        bool HasSpace(QueueEngine state) => queues.Status.DiskShare.Allows(state, virtualHost, bytes)
            && ResourceRow.OfEngine.Where(row => row.IsSpace).All(row =>
                state.Check(virtualHost, row.Resource, AmountOf(row.Resource)).Refusal == Refusal.None);

        NodeStatus status;
        do
        {
            await Task.Delay(Interval);
            status = queues.Status;
        }
        while (!outbox.HasEnded && (status.IsClusterFull || !(await queues.ReadAsync(HasSpace, CancellationToken.None)).Value));

        outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionUnblocked));
        Volatile.Write(ref _isBlocked, 0);
    }
}
