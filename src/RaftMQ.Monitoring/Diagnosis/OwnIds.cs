namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>A message that a finding names.</summary>
/// <param name="RetryQueue">The queue in which the message may wait instead; empty for none.</param>
internal sealed record NamedMessage(QueueName Queue, Message Message, ulong Position, Utf8Text RetryQueue = default)
{
    /// <summary>
    /// Marks the place of the message's ids in a sentence. They are inserted later, after the <c>message_id</c> was read from the
    /// disk.
    /// </summary>
    public const string Placeholder = "\0";

    public MessageId Id => new(Message.Entry, Message.Offset);

    public static NamedMessage Of(Facts q, MessageState state)
    {
        StoredMessage first = q.Queue.First(state)!.Value;
        return new(q.Name, first.Message, first.Position);
    }
}

/// <summary>
/// Reads the <c>message_id</c> of the messages that findings name. That id is on the disk, and the rules cannot wait for a disk.
/// Thread-safe.
/// </summary>
internal sealed class OwnIds(IQueueService queues, ByteBudget budget)
{
    private const int MaxKnown = 256;

    /// <summary>Bounds the reads for one response, because a message may be large.</summary>
    private const int MaxReads = 5;

    private const int MaxSearchedInRetryQueue = 1_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(300);

    private readonly ConcurrentDictionary<MessageId, string> _known = [];

    /// <summary>Sets <see cref="Report.OwnId"/>. A report stays without it if the message is gone, or the disk is slow.</summary>
    public async Task AddToAsync(IEnumerable<Report> reports)
    {
        using var timeout = new CancellationTokenSource(Timeout, TimeProvider.System);
        int reads = 0;
        foreach (Report report in reports)
        {
            if (report.Message is { } named && !_known.ContainsKey(named.Id) && reads++ < MaxReads)
            {
                await ReadAsync(named).WaitAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            report.OwnId = report.Message is null ? null : _known.GetValueOrDefault(report.Message.Id);
        }
    }

    private static Delivery[] Find(QueueEngine engine, NamedMessage named)
    {
        var retry = new QueueName(named.RetryQueue.Bytes, named.Queue.VirtualHost);
        IEnumerable<(QueueName Queue, StoredMessage Stored)> places =
            engine.ViewOf(named.Queue) is { } queue
            && engine.FindMessage(named.Queue, new(queue.Id, named.Position)) is { } stored
                ? [(named.Queue, stored)]
                : engine.Messages(retry, MessageState.Ready, null).Take(MaxSearchedInRetryQueue).Select(each => (retry, each));
        return
        [
            .. places.Where(each => new MessageId(each.Stored.Message.Entry, each.Stored.Message.Offset) == named.Id).Take(1)
                .Select(each => engine.DeliveryOf(each.Queue, each.Stored)),
        ];
    }

    private async Task ReadAsync(NamedMessage named)
    {
        using Reservation memory = budget.Reserve(holder: null, MemoryUse.Outgoing);
        ReadResult<IReadOnlyList<ReceivedMessage>> read =
            await queues.ReadMessagesAsync(engine => Find(engine, named), memory, ReadConsistency.Local, CancellationToken.None);
        if (read.Value is [var message])
        {
            if (_known.Count >= MaxKnown)
            {
                _known.Clear();
            }

            _known[named.Id] = $"{MessageNames.Of(message.Content.Properties, maxHeaderBytes: 0, out _).MessageId}";
        }
    }
}
