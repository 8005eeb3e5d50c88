using System.Globalization;
using System.Text;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Publishes;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>One entry of a history.</summary>
/// <param name="WaitMs">The log time that passes before the entry.</param>
/// <param name="Run">The run that sends the entry; 0 for none.</param>
/// <param name="Offset">
/// 0 for the next batch of the run, negative for a repeated batch, positive if the previous batch was lost.
/// </param>
/// <param name="Requests">The encoded requests.</param>
internal sealed record HistoryStep(long WaitMs, uint Run, long Offset, byte[][] Requests)
{
    /// <summary>
    /// If not null, the step has no requests yet. Its entry is the one with which a leader sends these dead letters.
    /// </summary>
    public IReadOnlyList<DeadLetterHeaders>? Letters { get; private init; }

    public static HistoryStep Forward(IReadOnlyList<DeadLetterHeaders> letters) => new(0, 0, 0, []) { Letters = letters };

    /// <summary>An entry of run 0.</summary>
    public static HistoryStep Alone<T>(in T operation, long waitMs = 0)
        where T : IOperation => new(waitMs, 0, 0, [Request.Encode(operation)]);

    /// <summary>The payload of the entry.</summary>
    public static byte[] Pack(BatchWriter writer, IEnumerable<byte[]> requests, uint run, ulong number)
    {
        foreach (byte[] request in requests)
        {
            writer.TryAdd(request).ShouldBeTrue();
        }

        return writer.Complete(run, number);
    }

    public override string ToString()
    {
        if (Letters is not null)
        {
            return "forward " + string.Join(
                "; ", Letters.Select(each => $"{each.Queue}/{each.Position} {Convert.ToHexString(each.Properties.Span)}"));
        }

        Batch.TryRead(Pack(new BatchWriter(), Requests, Run, Math.Min(Run, 1)), out Batch batch).ShouldBeTrue();
        var text = new StringBuilder($"+{WaitMs} ms, run {Run}{(Offset == 0 ? "" : $" ({Offset:+0;-0})")}:");
        foreach (Request request in batch)
        {
            text.Append("\n    ").Append(Describe(request));
        }

        return text.ToString();
    }

    private static string Describe(Request request)
    {
        IOperation operation = request.ReadOperation();
        string text = operation switch
        {
            Settle settle => Describe(settle),
            Publish publish => Describe(publish),
            Transaction transaction => string.Join(
                "; ", ["Transaction", .. transaction.Settles.Select(Describe), .. transaction.Publishes.Select(Describe)]),
            ClaimQueue { Will: { } will } claim => $"{claim with { Will = null }} will {Describe(will)}",
            SettlePackets settle => $"{settle} released {string.Join(',', settle.Released)} "
                + $"completed {string.Join(',', settle.Completed)} received {string.Join(',', settle.Received)}",
            Bind bind => $"{bind} {Convert.ToHexString(bind.Arguments.Encoded.Span)}",
            _ => $"{operation}",
        };
        return $"{text}{(request.Key.IsEmpty ? "" : $" request key '{Text(request.Key)}'")}";
    }

    private static string Describe(Settle settle) => $"{settle}{Receipts(settle.Receipts)}";

    private static string Describe(Publish publish)
    {
        MessageContent content = publish.Content;
        return $"{publish} exchange '{Text(content.Exchange)}' key '{Text(content.RoutingKey)}' body '{Text(content.Body)}' "
            + $"id '{Text(publish.Id)}' properties {Convert.ToHexString(content.Properties.Span)}";
    }

    private static string Receipts(ReceiptList receipts)
    {
        var text = new StringBuilder();
        foreach (Receipt receipt in receipts)
        {
            (int priority, ulong sequence) = (Position.PriorityOf(receipt.Position), Position.SequenceOf(receipt.Position));
            text.Append(CultureInfo.InvariantCulture, $" {priority}/{sequence}#{receipt.DeliveryCount}");
        }

        return text.ToString();
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
