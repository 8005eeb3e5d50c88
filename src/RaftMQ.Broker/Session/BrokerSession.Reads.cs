namespace RaftMQ.Broker.Session;

// How a session reads the state: small reads, scans, lists and payloads.
public partial class BrokerSession
{
    /// <summary>Reads a small part of the state, in a time that does not grow with the state.</summary>
    internal async ValueTask<TValue> ReadAsync<TValue>(Func<QueueEngine, TValue> read)
    {
        ReadResult<TValue> result;
        int backoffMs = 0;
        do
        {
            result = await Node.ReadAsync(read, Aborted);
        }
        while (result.Outcome == RequestOutcome.Overloaded
            && await WaitToRetryAsync(backoffMs = PublishPause.NextBackoffMs(backoffMs)));

        return ValueOf(result);
    }

    /// <summary>Runs a read whose time grows with the state. It always waits in the <see cref="ReadPacer"/>.</summary>
    /// <param name="isLarge">Whether the result may be large. The protocol then reserves memory for its response first.</param>
    internal async Task<TValue> ScanAsync<TValue>(Func<QueueEngine, TValue> scan, bool isLarge = true) =>
        ValueOf(await ScanAsync(scan, isLarge, (node, timed) => node.ReadLocalAsync(timed, Aborted)));

    /// <summary>Runs a scan of many items in <see cref="Steps"/>. No item is older than the start of the scan.</summary>
    /// <param name="use">Gets each item, but not on the replica's thread. It must not send the item to the client yet.</param>
    internal async Task ScanInStepsAsync<T>(Func<QueueEngine, IEnumerable<T>> items, Action<T> use, bool isLarge = true)
    {
        // All scans of the node wait for these steps, so only the end waits for a sync.
        ValueOf(await ScanAsync(
            Steps.Over(items), isLarge, (node, step) => Steps.RunAsync(() => node.ReadUncommittedAsync(step, Aborted), use),
            Steps.IsLast));
        ValueOf(await AwaitCommitAsync(Aborted));
    }

    /// <summary>Waits until the entries that earlier uncommitted reads have seen are committed.</summary>
    internal ValueTask<ReadResult<bool>> AwaitCommitAsync(CancellationToken cancellation) =>
        Node.ReadLocalAsync(static _ => true, cancellation);

    /// <summary>Returns an empty reservation for payloads. HTTP disposes it at the latest with the response.</summary>
    internal Reservation ReservePayloads()
    {
        Reservation memory = Broker.Memory.Reserve(Connection.Memory, MemoryUse.Outgoing);
        Connection.FreeAfterResponse(memory);
        return memory;
    }

    /// <summary>Finds messages with a scan, waits for their memory, and loads their payloads.</summary>
    /// <param name="stopWaiting">Ends the wait for memory.</param>
    internal async Task<IReadOnlyList<ReceivedMessage>> ScanMessagesAsync(
        Func<QueueEngine, Delivery[]> find, Reservation memory, CancellationToken stopWaiting) => ValueOf(await WithinAsync(
        memory,
        async () => await ScanAsync(
            find, isLarge: true, (node, timed) => node.ReadMessagesAsync(timed, memory, ReadConsistency.Local, Aborted)),
        stopWaiting));

    /// <summary>Repeats a read of payloads until it has their memory. The read holds no turn and no permit meanwhile.</summary>
    internal static async ValueTask<ReadResult<TValue>> WithinAsync<TValue>(
        Reservation memory, Func<ValueTask<ReadResult<TValue>>> read, CancellationToken stopWaiting)
    {
        ReadResult<TValue> result;
        while ((result = await read()).Limit.Limit == NodeLimit.ReceivedBytes)
        {
            await memory.WaitForPayloadsAsync(stopWaiting);
        }

        return result;
    }

    /// <summary>Reads messages from this node's uncommitted state, and retries while the node is busy.</summary>
    /// <returns>No value if the read was cancelled, lacks memory, or <paramref name="givesUp"/> has ended the retries.</returns>
    internal async ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesWithRetryAsync(
        Func<QueueEngine, Delivery[]> find, Reservation memory, Func<bool>? givesUp, CancellationToken cancellation)
    {
        while (true)
        {
            ReadResult<IReadOnlyList<ReceivedMessage>> read =
                await Node.ReadMessagesAsync(find, memory, ReadConsistency.Uncommitted, cancellation);
            if (read.Outcome == RequestOutcome.ReadFailed)
            {
                throw new ProblemException(new Problem(Reason.Internal));
            }

            if (read.Value is not null || read.Limit.Limit == NodeLimit.ReceivedBytes || cancellation.IsCancellationRequested
                || givesUp?.Invoke() == true)
            {
                return read;
            }

            await Task.Delay(RetryInterval, Clock, cancellation).Quietly();
        }
    }

    internal TValue ValueOf<TValue>(in ReadResult<TValue> result)
    {
        LastIndex = result.Index;
        if (result.Outcome != RequestOutcome.Replied)
        {
            Accept(new OperationResult(result.Outcome, result.Leader) { Limit = result.Limit }, Usual(""));
        }

        return result.Value!;
    }

    /// <summary>Requires that the client may see a virtual host, but not all that is in it.</summary>
    internal ValueTask RequireVisibleAsync(uint virtualHost) =>
        Caller.Role >= UserRole.Monitor ? ValueTask.CompletedTask : Caller.RequireVirtualHostAsync(virtualHost, Aborted);

    /// <summary>Lists the items of one virtual host with a scan. Null means all virtual hosts that the client may see.</summary>
    /// <param name="all">Is enumerated in <see cref="Steps"/>.</param>
    internal async Task<T[]> ListAsync<T>(
        uint? virtualHost, Func<QueueEngine, IEnumerable<T>> all, Func<T, uint> virtualHostOf, bool isLarge = true,
        Func<T, bool>? filter = null)
    {
        if (virtualHost is { } only)
        {
            await RequireVisibleAsync(only);
        }

        List<T> found = [];
        Dictionary<uint, bool> visible = [];
        await ScanInStepsAsync(all, Add, isLarge);
        return [.. found];

        void Add(T item)
        {
            uint host = virtualHostOf(item);
            if (!visible.TryGetValue(host, out bool isVisible))
            {
                isVisible = virtualHost is null ? Caller.MaySee(host) : host == virtualHost;
                visible.Add(host, isVisible);
            }

            if (isVisible && (filter?.Invoke(item) ?? true))
            {
                if (isLarge)
                {
                    Connection.PayForResponse(BytesOfRow(item));
                }

                found.Add(item);
            }
        }
    }

    private async Task<ReadResult<TValue>> ScanAsync<TFound, TValue>(
        Func<QueueEngine, TFound> scan, bool isLarge,
        Func<IQueueService, Func<QueueEngine, TFound>, ValueTask<ReadResult<TValue>>> readLocal, Predicate<TFound>? isLast = null)
    {
        // After this linearizable read, the local state is new enough, and the scan can read locally. So a scan never waits for a
        // leader while it blocks other scans.
        ReadResult<bool> current = await Node.ReadAsync(static _ => true, Aborted);
        ValueOf(current);
        if (isLarge)
        {
            await Connection.ReserveResponseAsync();
        }

        ReadResult<TValue> result = await Node.ScanAsync(scan, readLocal, isLast, Aborted);

        // The local state can go back in time: a node that repairs itself restarts with an older state.
        bool isStale = result.Outcome == RequestOutcome.Replied && result.Index < current.Index;
        return isStale ? new ReadResult<TValue>(RequestOutcome.NotReady, 0, result.Leader) : result;
    }

    /// <summary>
    /// The memory of a row with its places in the arrays of a list. A row only refers to the names and arguments in the state,
    /// so its size is fixed. <c>LargeStateTests</c> compares these sizes with the heap.
    /// </summary>
    private static int BytesOfRow<T>(T row) => row switch
    {
        QueueWithStatistics => 640,
        QueueInfo or TrashInfo => 320,
        _ => 160,
    };
}
