using RaftMQ.Broker.Streams;
using RaftMQ.Queues.Administration;

namespace RaftMQ.Amqp10.Links;

/// <summary>
/// A link on which the client consumes a queue. The link passes the client's credit on to its subscription, but at most
/// <see cref="ClientChannel.Window"/> messages at a time. A delivery beyond the client's credit returns to the queue as unseen.
/// </summary>
/// <remarks>
/// <code>
///                the credit falls                    drain
///   Revoking ◀────────────────────  Granting  ────────────────▶ Draining
///       └──── the engine has 0 ────▶    ◀──── the engine has 0 ─────┘
/// </code>
/// </remarks>
internal sealed class ConsumerLink : OutgoingLink, IConsumer
{
    private static readonly SettleDetails AtOnce = new(DelayMs: 0, default);

    private readonly QueueName _queue;
    private readonly Subscription _subscription;
    private FieldTable _arguments;

    /// <summary>The credit that the subscription has not used yet.</summary>
    private int _granted;

    /// <summary>Whether the subscription has too much credit. Until it has none, all deliveries return in order.</summary>
    private bool _mustRevoke;

    /// <summary>Whether a revocation or a drain is running.</summary>
    private bool _isChanging;

    /// <summary>Whether the client has stopped the link, or has rolled back, and has granted no credit since.</summary>
    private bool _isStopped;

    /// <summary>The delivery tag of the link's first message; 0 before it.</summary>
    private ulong _firstTag;

    /// <summary>Whether a setting of the queue acts on failures, as of the latest delivery.</summary>
    private bool _countsFailures;

    public ConsumerLink(Amqp10Session session, Attach attach, QueueInfo queue, in Terminus source)
        : base(session, attach)
    {
        _queue = queue.Name;
        DefaultOutcome = Dispositions.OutcomeOf(source.DefaultOutcome) ?? Outcome.Released;
        IsOfStream = queue.Settings.IsStream;
        SendsSettled = attach.SenderSettleMode == SettleModes.Settled;
        _subscription = Broker.Consumers.CreateSubscription(this, session.Settlements);
    }

    /// <summary>The id of the subscription. Unlike the handle, it is not reused for a later link.</summary>
    public uint Id => _subscription.Id;

    public override bool SendsSettled { get; }

    public bool IsOfStream { get; }

    /// <summary>Null until the link has delivered a message with a group.</summary>
    public UncommittedGroups? Groups { get; private set; }

    /// <summary>The outcome of a delivery that the client settles without one.</summary>
    public Outcome DefaultOutcome { get; }

    /// <summary>RabbitMQ's classic queues also deliver a message before they have synced it.</summary>
    public EarlyDeliveries EarlyDeliveries => EarlyDeliveries.All;

    private Settlements Settlements => Session.Settlements;

    /// <summary>
    /// Whether a release gives back the prefetch, and so reports no failure (README.md#failures). Qpid JMS drains the link first,
    /// unless the credit is used up. It then still owes the outcome of a message that the program has got.
    /// </summary>
    private bool IsGivingBack =>
        _isStopped || (Credit == 0 && (Session.HasMessagesInTransactions || Session.Unsettled.Find(_firstTag) is not null));

    public async Task StartAsync(long? priority, StreamArguments stream)
    {
        await _subscription.StartAsync(_queue, Prefetch.Credit(0), priority ?? 0, isExclusive: false, SendsSettled, stream);
        Memory.Add(_subscription.StreamBytes);
        _arguments = priority is null ? default : FieldTable.Of([new("x-priority", priority)]);
    }

    public ConsumerDetails Describe() =>
        new(Id, $"{Name}", $"{_queue}", SendsSettled, IsExclusive: false, Prefetch: 0, _arguments.Encoded)
        {
            Credit = DescribeLink().Credit,
        };

    /// <summary>What the engine does with a message that the client has settled, and that is no longer in the table.</summary>
    /// <param name="outcome">Null for the default outcome of the link.</param>
    public SettleOutcome ToSettleOutcome(in UnsettledMessage message, Outcome? outcome) => (outcome ?? DefaultOutcome) switch
    {
        Outcome.Accepted => SettleOutcome.Accept,
        Outcome.Released => _countsFailures && !IsGivingBack ? SettleOutcome.Nack : SettleOutcome.Release,
        Outcome.Failed => SettleOutcome.Fail,

        // Qpid JMS refuses a message that has expired in its buffer. The queue lets it expire when it is back.
        Outcome.Undeliverable when message.ExpiresInMs > 0 && Broker.ClientTimeMs - message.SentMs >= message.ExpiresInMs =>
            SettleOutcome.Release,
        Outcome.Undeliverable or Outcome.Rejected => SettleOutcome.Discard,
        _ => throw new ArgumentOutOfRangeException(nameof(outcome)),
    };

    /// <summary>What becomes of a message that the client has settled in a transaction that is rolled back.</summary>
    public SettleOutcome OnRolledBack(in UnsettledMessage message)
    {
        _isStopped |= Credit == 0;
        return DefaultOutcome == Outcome.Released && _countsFailures ? SettleOutcome.Nack : ToSettleOutcome(message, null);
    }

    /// <summary>
    /// Returns an unsettled message when the client ends the link in good order. If the client has settled anything, the rest is
    /// its prefetch. Otherwise it has probably failed at the first message, which must reach the delivery limit some time.
    /// </summary>
    public void GiveBack(in UnsettledMessage message)
    {
        if (message.Tag == _firstTag)
        {
            Settlements.Add(message.Receipt, SettleOutcome.Fail, details: AtOnce);
        }
        else
        {
            Settlements.Add(message.Receipt, SettleOutcome.Release);
        }
    }

    public override ValueTask OnFlowAsync(Flow flow)
    {
        _isStopped = flow.Drains || (flow.Credit is { } credit ? credit == 0 : _isStopped);
        return base.OnFlowAsync(flow);
    }

    public void OnSubscribed()
    {
    }

    public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> payload)
    {
        _granted = Math.Max(0, _granted - 1);
        _mustRevoke |= Credit == 0 || HasEnded || Session.HasStopped;
        if (!_mustRevoke)
        {
            Send(new OutgoingTransfer(this, delivery), payload);
            return;
        }

        // The revocation, or the end of the link, submits all these messages together.
        Settlements.Add(_subscription.ReceiptOf(delivery), SettleOutcome.Unseen);
        Session.Adjust(this);
    }

    public void OnEnded()
    {
        if (!Session.HasStopped)
        {
            Fail(new Amqp10Exception(Conditions.ResourceDeleted, $"the queue '{_queue}' was deleted") { IsRoutine = true });
        }
    }

    public void OnRevoked(Problem problem) => Fail(Refusals.Of(problem));

    public override bool TryAdjustCredit()
    {
        bool mustPause = Session.MustPauseDeliveries;

        // This method runs again when the change has ended, or when a delivery has left the outbox.
        if (_isChanging || Session.HasStopped || (!_mustRevoke && UnsentCount > ClientChannel.Window / 2))
        {
            return true;
        }

        if (!_mustRevoke && !WantsDrain && mustPause)
        {
            return false;
        }

        int room = (int)Math.Min(Credit, ClientChannel.Window - UnsentCount);
        if (_mustRevoke || WantsDrain)
        {
            _isChanging = true;
            _granted = _mustRevoke ? 0 : room;
            BeginChange(room, Limit, mustPause);
            return true;
        }

        // Many clients renew their credit with each message. Each grant is a request to the cluster, so wait until half of
        // the credit is used.
        int grant = _granted <= room / 2 ? room - _granted : 0;
        _granted += grant;
        if (grant > 0)
        {
            _subscription.Grant(grant);
        }

        return Groups?.TryContinue(hasCredit: _granted > 0) != false;
    }

    public override ulong NextTag(in Delivery delivery)
    {
        ConnectionInvariant.Require(!HasEnded, "an ended link begins no delivery");
        if (SendsSettled)
        {
            return base.NextTag(delivery);
        }

        if (delivery.Group != 0)
        {
            Groups ??= new UncommittedGroups(this);
        }

        ulong tag = Session.Unsettled.Add(_subscription.ReceiptOf(delivery), Id, ExpiresInMsOf(delivery), delivery.Group);
        _firstTag = _firstTag == 0 ? tag : _firstTag;
        _countsFailures = !delivery.HidesFailures;
        return tag;
    }

    public override bool TryFinish(in Delivery delivery, in MessageContent content)
    {
        if (SendsSettled && !Session.AutoAcks.TryAdd(_subscription.ReceiptOf(delivery)))
        {
            return false;
        }

        Connection.OnDelivered(_queue, content);
        return true;
    }

    public override void OnWritten(in Delivery delivery)
    {
        if (SendsSettled)
        {
            Session.AutoAcks.Accept(_subscription.ReceiptOf(delivery));
        }
    }

    public override void OnVanished(in Delivery delivery) => Settlements.OnVanished(_subscription.ReceiptOf(delivery));

    public override void OnLeftOutbox()
    {
        if (SendsSettled)
        {
            Settlements.Send(Session.MaxLingering);
        }

        base.OnLeftOutbox();
    }

    /// <summary>Completes when no delivery follows, and the unsent deliveries are on their way back.</summary>
    public async Task StopDeliveriesAsync()
    {
        await _subscription.StopDeliveriesAsync();
        DropUnfinished();
        Settlements.Send();
    }

    /// <summary>Returns the link's messages at once. A later disposition finds none of them.</summary>
    public override async Task EndAsync(bool hasFailed)
    {
        await StopDeliveriesAsync();

        // The outcome Close and the end of the subscription return all messages of the consumer. That must not happen to a
        // message in a transaction, or to an auto-acked message that is still in the socket's buffer.
        bool keepsOthers = SendsSettled || Session.HasMessagesInTransactions;
        foreach (UnsettledMessage message in Session.Unsettled.TakeAllOf(Id))
        {
            Session.Dispositions.OnTakenBack(message);
            if (!hasFailed)
            {
                GiveBack(message);
            }
            else if (keepsOthers)
            {
                Settlements.Add(message.Receipt, SettleOutcome.Fail, details: AtOnce);
            }
            else
            {
                Settlements.Add(message.Receipt, SettleOutcome.Close);
            }
        }

        Settlements.Send();
        await Broker.Consumers.WaitForDeadLettersAsync();
        await (keepsOthers ? _subscription.CancelAsync().AsTask() : _subscription.EndAsync());

        // A grant or a drain may have reached the queue after the stop. Its deliveries wait here as unseen.
        Settlements.Send();
        await base.EndAsync(hasFailed);
    }

    protected override async Task RequirePermissionAsync() =>
        await Broker.Caller.RequireReadAsync(_queue, CancellationToken.None);

    protected override async ValueTask<uint?> CountAvailableAsync() =>
        (IsOfStream ? await _subscription.CountUnreadAsync() : (await Broker.Queues.FindDeclaredAsync(_queue))?.Ready)
            is { } messages ? uint.CreateSaturating(messages) : null;

    protected override void OnCreditChanged(List<OutgoingTransfer>? surplus) =>
        _mustRevoke |= surplus is not null || _granted > Credit;

    protected override void Return(List<OutgoingTransfer>? unseen) =>
        unseen?.ForEach(transfer => Settlements.Add(_subscription.ReceiptOf(transfer.Delivery), SettleOutcome.Unseen));

    private uint ExpiresInMsOf(in Delivery delivery) =>
        delivery.Message.ExpiresMs is > 0 and var expiresMs && Broker.LogTimeMs is { } nowMs
            ? Math.Max(1, uint.CreateSaturating(expiresMs - nowMs))
            : 0;

    /// <summary>
    /// A separate method, because inside <see cref="TryAdjustCredit"/> the closure would be allocated for each message.
    /// </summary>
    private void BeginChange(int room, long limit, bool mustPause)
    {
        Func<Task> drain = mustPause ? EndDrainAsync : () => DrainAsync(room, limit);
        _ = InBackgroundAsync(_mustRevoke ? RevokeAsync : drain);
    }

    private async Task RevokeAsync()
    {
        await _subscription.SetPrefetchAsync(Prefetch.Credit(0));
        Settlements.Send();
        EndChange(hasRevoked: true);
    }

    /// <param name="limit">The <see cref="OutgoingLink.Limit"/> at the beginning of the drain.</param>
    private async Task DrainAsync(int credit, long limit)
    {
        if (credit > 0 && Groups is { IsEmpty: false })
        {
            // A drain ends at once, so the next messages of the groups must come before it.
            await _subscription.SetPrefetchAsync(Prefetch.Credit(credit));
            Groups.Continue();
            await Settlements.FlushAsync();
            credit = _granted;
        }

        await (credit == 0 ? Task.CompletedTask : _subscription.DrainAsync(credit));
        uint? available = await CountAvailableAsync();

        // A client that has got its messages may begin the next drain at once. The queue has not seen that credit yet.
        bool mayHaveMore = Credit > 0 && (_granted == 0 || _mustRevoke || Limit > limit);
        if (!mayHaveMore)
        {
            SendFlow(available, endsDrain: true);
        }

        EndChange(hasRevoked: false);
    }

    /// <summary>
    /// Ends a drain without delivering more messages, because memory is scarce. Waiting would not help: a client settles nothing
    /// while it waits for this reply.
    /// </summary>
    private async Task EndDrainAsync()
    {
        await _subscription.SetPrefetchAsync(Prefetch.Credit(0));
        SendFlow(await CountAvailableAsync(), endsDrain: true);
        EndChange(hasRevoked: false);
    }

    private void EndChange(bool hasRevoked)
    {
        _granted = 0;
        _mustRevoke &= !hasRevoked;
        _isChanging = false;
        Session.Adjust(this);
    }
}
