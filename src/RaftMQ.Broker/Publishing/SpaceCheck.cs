namespace RaftMQ.Broker.Publishing;

/// <summary>
/// Reads from this node's state how many paused messages have space. The check only avoids failing retries, which waste space in
/// the log; the engine decides. It assumes that each message goes to one queue.
/// </summary>
/// <param name="sizes">The sizes of the oldest messages, in bytes.</param>
/// <param name="accepts">The acknowledgements behind these messages, in their order.</param>
/// <param name="isWorker">Whether the messages may use the headroom (<see cref="Transaction.UsesHeadroom"/>).</param>
internal sealed class SpaceCheck(ConnectedSession session, long[] sizes, HeldAccept[] accepts, bool isWorker)
{
    /// <summary>The memory that must be free, in bytes. It is a margin for a message that goes to several queues.</summary>
    public const int MemoryMarginBytes = 16 * 1024;

    private readonly uint _host = session.VirtualHost.Id;

    /// <summary>By how many the messages may outnumber their acknowledgements, if they are larger than those inputs.</summary>
    public int MaxUnpaid { get; init; } = int.MaxValue;

    /// <summary>The resource of the engine that <see cref="Run"/> has last found lacking.</summary>
    public Resource Lacking { get; private set; }

    /// <summary>Whether only all messages together may be stored.</summary>
    private bool IsAtomic { get; init; }

    public static SpaceCheck Of(ConnectedSession session, in Transaction transaction)
    {
        long[] sizes = [.. transaction.Publishes.Select(publish => publish.Content.EncodedBytes)];
        List<HeldAccept> accepts = [];
        static bool Removes(Settle settle) => settle.Outcome is SettleOutcome.Accept or SettleOutcome.Discard;
        foreach (Settle settle in transaction.Settles.Where(Removes))
        {
            foreach (Receipt receipt in settle.Receipts)
            {
                accepts.Add(new HeldAccept(new DeliveryReceipt(settle.Queue, receipt), Behind: 0));
            }
        }

        return new SpaceCheck(session, sizes, [.. accepts], transaction.UsesHeadroom) { IsAtomic = true };
    }

    /// <summary>Runs on the replica's thread.</summary>
    /// <param name="maxMessages">A retry has more messages only if fewer would have no space.</param>
    public Retry Run(QueueEngine state, int maxMessages)
    {
        Lacking = Resource.None;
        if (state.VirtualHosts().Find(_host) is not { IsDeleted: false })
        {
            return new Retry(maxMessages);
        }

        (int messages, long bytes) = IsAtomic ? (sizes.Length, sizes.Sum()) : (1, sizes[0]);
        if (ShortageOf(state, messages, bytes, bytes, usesHeadroom: false) is not { } shortage)
        {
            return new Retry(maxMessages);
        }

        return (isWorker || IsAtomic ? RetryWithAccepts(state, maxMessages) : null) ?? new Retry(0) { Shortage = shortage };
    }

    private Retry? RetryWithAccepts(QueueEngine state, int maxMessages)
    {
        (int Messages, int Accepts) best = default;
        int accepted = 0;
        long moreMessages = 0, moreBytes = 0, bytes = 0;
        for (int count = 1; count <= sizes.Length && (count <= maxMessages || best.Messages == 0); count++)
        {
            moreMessages++;
            moreBytes += sizes[count - 1];
            bytes += sizes[count - 1];
            for (; accepted < accepts.Length && accepts[accepted].Behind <= count; accepted++)
            {
                long? freed = state.BytesFreedBy(accepts[accepted].Receipt.Queue, accepts[accepted].Receipt.Receipt);
                moreMessages -= freed is null ? 0 : 1;
                moreBytes -= freed ?? 0;
            }

            bool isAllowed = IsAtomic ? count == sizes.Length : count - accepted <= MaxUnpaid || moreBytes <= 0;
            if (isAllowed && ShortageOf(state, moreMessages, moreBytes, bytes, isWorker) is null)
            {
                best = (count, accepted);
            }
        }

        return best.Messages == 0 ? null : new Retry(best.Messages) { Accepts = ToSettles(accepts[..best.Accepts]) };
    }

    private static Settle[] ToSettles(HeldAccept[] accepts) =>
    [
        .. from accept in accepts
           group accept.Receipt.Receipt by accept.Receipt.Queue into receipts
           select new Settle(receipts.Key, SettleOutcome.Accept, ReceiptList.Of([.. receipts])),
    ];

    /// <param name="messages">How many more messages the virtual host would have.</param>
    /// <param name="moreBytes">How many more bytes these would have.</param>
    /// <param name="logBytes">The size of the new messages alone.</param>
    private Shortage? ShortageOf(QueueEngine state, long messages, long moreBytes, long logBytes, bool usesHeadroom)
    {
        NodeStatus status = session.Node.Status;
        bool hasDisk = !status.IsClusterFull && status.DiskShare.Allows(state, _host, logBytes);
        if (!hasDisk && !(usesHeadroom && status.DiskHeadroom.Allows(state, _host, logBytes, moreBytes)))
        {
            return Shortage.Disk;
        }

        ReadOnlySpan<(Resource, long)> amounts =
        [
            (Resource.Messages, messages),
            (Resource.Bytes, moreBytes),
            (Resource.MemoryBytes, messages > 0 ? MemoryMarginBytes : 0),
        ];
        foreach ((Resource resource, long amount) in amounts)
        {
            if (PublishPause.ShortageOf(RequestOutcome.Replied, state.Check(_host, resource, amount, usesHeadroom)) is { } lacked)
            {
                Lacking = resource;
                return lacked;
            }
        }

        return null;
    }
}

/// <summary>The next attempt to store paused messages.</summary>
/// <param name="Messages">How many of the oldest messages to send, at most; 0 with a <see cref="Shortage"/>.</param>
internal readonly record struct Retry(int Messages)
{
    /// <summary>Set if the messages have space only as those of a worker: the acknowledgements that go with them.</summary>
    public Settle[]? Accepts { get; init; }

    public Shortage? Shortage { get; init; }
}
