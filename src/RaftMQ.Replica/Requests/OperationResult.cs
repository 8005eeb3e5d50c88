namespace RaftMQ.Replica.Requests;

/// <summary>The result of a request to the queues.</summary>
/// <param name="Outcome">
/// How the request ended. Except for <see cref="Limit"/> and those of <see cref="OfPublish"/>, the other properties are set only
/// if the outcome is <see cref="RequestOutcome.Replied"/>. <see cref="RequestOutcome.NoHeadroom"/> has a reply, too.
/// </param>
/// <param name="Leader">The leader that this node knew, if any.</param>
public readonly record struct OperationResult(RequestOutcome Outcome, NodeId? Leader)
{
    /// <summary>The result from the state machine.</summary>
    public RequestResult Reply { get; init; }

    /// <summary>
    /// The log index at which the request was applied. For a receive request that found no message: the index of the state that
    /// was read.
    /// </summary>
    public ulong Index { get; init; }

    /// <summary>The messages that a receive request got, in the order of the queue.</summary>
    public IReadOnlyList<ReceivedMessage> Messages { get; init; } = [];

    /// <summary>One result for each receipt of a settle request.</summary>
    public IReadOnlyList<SettleResult> Settled { get; init; } = [];

    /// <summary>
    /// One result for each publish of a transaction or of a list. Empty for a list in which no publish was refused, unless
    /// <see cref="PublishListRequest.WantsEachResult"/>.
    /// </summary>
    public IReadOnlyList<RequestResult> Published { get; init; } = [];

    /// <summary>
    /// For a list with an unknown outcome and <see cref="PublishListRequest.WantsEachResult"/>: the place of the first publish
    /// that was never sent to the leader. <see cref="Published"/> then has the results of the publishes that were applied.
    /// </summary>
    public int? FirstUnsent { get; init; }

    /// <summary>Whether a publish was not sent to the leader, because an earlier publish got no result in time.</summary>
    public bool FollowsTimeout { get; private init; }

    /// <summary>Whether the request was executed, and no queue has refused its message.</summary>
    public bool IsComplete => this is { Outcome: RequestOutcome.Replied, Reply: { Refusal: Refusal.None, FullQueue: null } };

    /// <summary>The limit of a node that was reached, if that is why the request was refused.</summary>
    public LimitReached Limit { get; init; }

    /// <summary>
    /// Whether the request was refused because it does not fit into one log entry. The limit in the reply is then the maximum
    /// size of a request in bytes.
    /// </summary>
    public bool IsLargerThanEntry { get; init; }

    /// <summary>The result of one publish of a list.</summary>
    public OperationResult OfPublish(int place) => Outcome switch
    {
        _ when place < Published.Count => new(RequestOutcome.Replied, Leader) { Reply = Published[place], Index = Index },
        RequestOutcome.OutcomeUnknown when place >= FirstUnsent =>
            new(Leader is null ? RequestOutcome.NoLeader : RequestOutcome.Overloaded, Leader) { FollowsTimeout = true },
        _ => this,
    };

    /// <summary>Builds a settle request for all received messages. There must be at least one message.</summary>
    public Settle ToSettle(SettleOutcome outcome)
    {
        Receipt[] receipts = [.. Messages.Select(message => message.Receipt)];
        return new Settle(Messages[0].Delivery.Queue, outcome, ReceiptList.Of(receipts));
    }
}
