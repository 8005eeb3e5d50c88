using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>The log entries of the first run of a cluster.</summary>
internal sealed class RunEntries
{
    private const uint Run = 1;

    private ulong _last;

    /// <summary>The first entry, which opens the run.</summary>
    public static byte[] Open { get; } = BatchWriter.Alone(new OpenRun(Node: 1, Former: 0, Nonce: 1));

    /// <summary>The next batch.</summary>
    public byte[] Next(params ReadOnlySpan<QueueRequest> requests)
    {
        var writer = new BatchWriter();
        foreach (QueueRequest request in requests)
        {
            writer.TryAdd(request.Encoded).ShouldBeTrue();
        }

        return writer.Complete(Run, ++_last);
    }
}
