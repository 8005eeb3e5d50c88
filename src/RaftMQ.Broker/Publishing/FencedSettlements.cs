namespace RaftMQ.Broker.Publishing;

/// <summary>
/// The settlements of one channel that follow publishes without a result (src/RaftMQ.Broker/README.md#fences). They are submitted
/// at once, with the fence of those publishes, so that both can share a log entry. If that fence is broken, each settlement waits
/// for the results of the publishes before it. A settlement that follows a lost publish returns its message to the queue instead.
/// </summary>
internal sealed class FencedSettlements(ConnectedSession session, PublishChannel channel, Settlements settlements)
    : IDisposable
{
    /// <summary>The memory of a settlement in a list that grows by doubling.</summary>
    private const int SettlementBytes = 112;

    /// <summary>The memory of a list with its task.</summary>
    private const int BatchBytes = 512;

    /// <summary>The memory of <see cref="SettleDetails"/>, without the bytes of the notes.</summary>
    private const int DetailsBytes = 80;

    private readonly PublishPipeline _pipeline = session.Pipeline;
    private readonly Reservation _memory = session.Client.Memory.Reserve(MemoryUse.Buffered);
    private List<HeldSettlement>? _collected;

    /// <summary>How many settlements may still linger, unless <see cref="Sent"/> is complete.</summary>
    private int _lingering;

    /// <summary>
    /// Completes when each submitted settlement is executed, or has gone to the channel's settlements. False if some were
    /// dropped, because the client has disconnected. The end of the session then returns their messages.
    /// </summary>
    public Task<bool> Sent { get; private set; } = Task.FromResult(true);

    public void Add(in DeliveryReceipt receipt, SettleOutcome outcome, SettleDetails? details)
    {
        bool isFirst = _pipeline.IsIdle && _collected is null && Sent.IsCompleted;
        if (isFirst && !_pipeline.HasEndedWithin(channel, _pipeline.Position))
        {
            settlements.Add(receipt, outcome, details: details);
        }
        else
        {
            (_collected ??= []).Add(new HeldSettlement(receipt, outcome, details, _pipeline.Position));
        }
    }

    /// <summary>Submits all collected settlements.</summary>
    public void Send(int maxLingering)
    {
        settlements.Send(maxLingering);
        if (_collected is { } batch)
        {
            _collected = null;
            int lingering = (Sent.IsCompleted ? 0 : _lingering) + batch.Count;
            _lingering = lingering <= maxLingering ? lingering : 0;
            Sent = SendAsync(batch, mayLinger: _lingering > 0, earlier: Sent);
        }
    }

    public void Dispose() => _memory.Dispose();

    /// <summary>Consecutive settlements may share their details.</summary>
    private static long BytesOf(List<HeldSettlement> batch)
    {
        long bytes = BatchBytes + ((long)batch.Count * SettlementBytes);
        SettleDetails? previous = null;
        foreach ((_, _, SettleDetails? details, _) in batch)
        {
            bytes += details is null || ReferenceEquals(details, previous) ? 0 : DetailsBytes + details.Notes.Encoded.Length;
            previous = details;
        }

        return bytes;
    }

    private async Task<bool> SendAsync(List<HeldSettlement> batch, bool mayLinger, Task<bool> earlier)
    {
        _memory.Add(BytesOf(batch));
        LinkedListNode<HeldBatch> held = _pipeline.Held.Add(new HeldBatch(channel, batch));
        try
        {
            ConnectionInvariant.Require(batch[^1].After.All >= batch[0].After.All, "settlements are in the order of the frames");
            bool isDone = MayFence(batch) && !(await Task.WhenAll(Submit(batch, _pipeline.Fence, mayLinger))).Contains(false);
            if (isDone)
            {
                _pipeline.OnSettled();
                return await earlier;
            }

            _pipeline.Reconsider();
            return await earlier && await ReleaseAsync(batch);
        }
        catch (Exception error)
        {
            session.Client.Fail(error);
            return false;
        }
        finally
        {
            _pipeline.Held.Remove(held);
            _memory.Release(BytesOf(batch));
            _pipeline.OnSettlementsReleased();
        }
    }

    /// <summary>
    /// Without a leader, a publish may time out on this node, and break no fence. The engine tracks no message of a stream.
    /// </summary>
    private bool MayFence(List<HeldSettlement> batch)
    {
        _pipeline.RenewFenceIfIdle();
        return !_pipeline.Fence.IsBroken && _pipeline.HasSubmitted(batch[^1].After.All) && session.Node.Status.Leader is not null
            && !_pipeline.HasEndedWithin(channel, batch[^1].After) && !batch.Exists(each => each.Receipt.IsOfStream);
    }

    /// <summary>A part may be executed already. Its receipts are stale now, so repeating them changes nothing.</summary>
    private async Task<bool> ReleaseAsync(List<HeldSettlement> batch)
    {
        foreach (HeldSettlement each in batch)
        {
            if (!_pipeline.HasPassed(each.After))
            {
                settlements.Send();
                if (!await _pipeline.WhenPassedAsync(channel, each.After))
                {
                    return false;
                }
            }

            SettleOutcome outcome = _pipeline.HasEndedWithin(channel, each.After) ? SettleOutcome.Close : each.Outcome;
            settlements.Add(each.Receipt, outcome, details: each.Details);
        }

        settlements.Send();
        return true;
    }

    private IEnumerable<Task<bool>> Submit(List<HeldSettlement> batch, PublishFence fence, bool mayLinger) =>
        from each in batch
        group each.Receipt.Receipt by (each.Receipt.Queue, each.Outcome, each.Details) into receipts
        from part in receipts.Chunk(Settlements.MaxReceipts)
        let settle = session.ToSettle(receipts.Key.Queue, receipts.Key.Outcome, part, receipts.Key.Details)
        select SubmitAsync(settle, fence, mayLinger);

    /// <returns>Whether the settlement was executed.</returns>
    private async Task<bool> SubmitAsync(Settle settle, PublishFence fence, bool mayLinger)
    {
        QueueRequest request = QueueRequest.Of(settle, behind: fence) with
        {
            Client = new RequestClient(session.VirtualHost.Id, session.Connection.Id),
            MayLinger = mayLinger && settle.Outcome == SettleOutcome.Accept,
        };
        OperationResult result = await session.SubmitAsync(request, CancellationToken.None);
        session.DeadLetters.OnSettled(settle, Task.CompletedTask);
        return result.IsComplete;
    }
}
