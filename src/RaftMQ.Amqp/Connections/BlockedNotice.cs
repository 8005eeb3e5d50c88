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
    public void OnRefused(RequestOutcome outcome, Refusal refusal, int bytes)
    {
        string? what = outcome switch
        {
            RequestOutcome.DiskFull => "disk",
            RequestOutcome.MemoryFull => "memory",
            _ when refusal is Refusal.TooManyMessages or Refusal.TooManyBytes => "space within the limits of the cluster",
            _ => null,
        };
        if (IsWanted && what is not null && Interlocked.Exchange(ref _isBlocked, 1) == 0)
        {
            outbox.Send(FrameWriter.Method(
                0, AmqpMethod.ConnectionBlocked, writer => writer.ShortText($"low on {what}; consume messages to free space")));
            _ = UnblockAsync(bytes);
        }
    }

    private async Task UnblockAsync(int bytes)
    {
        bool HasSpace(QueueEngine state) =>
            state.MessageCount < state.Limits.MaxMessages && state.MessageBytes + bytes <= state.Limits.MaxBytes;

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
