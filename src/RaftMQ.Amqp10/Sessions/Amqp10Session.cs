namespace RaftMQ.Amqp10.Sessions;

/// <summary>
/// Executes the frames of a session in order (AMQP 1.0, section 2.5). A session is a channel: it has one publisher and one table
/// of unsettled messages for all its links. An error ends its link if it can, and otherwise the session.
/// </summary>
internal sealed class Amqp10Session : ClientChannel
{
    /// <summary>
    /// The broker's windows in frames. They are so wide that they never stop a client, because memory is bounded in bytes.
    /// </summary>
    private const uint OwnWindow = 1 << 30;

    /// <summary>
    /// A marker that <see cref="DetachFailedPublishers"/> passes as a close reason, so that the dispatcher calls the session
    /// between two frames. The session stays open.
    /// </summary>
    private static readonly ChannelCloseReason AfterPublish = new("a publish was refused");

    /// <summary>
    /// The links by the client's handle, which the broker uses, too. A link stays until the client has detached it.
    /// </summary>
    private readonly Dictionary<uint, Link> _links = [];

    /// <summary>The links whose credit must be looked at again.</summary>
    private readonly HashSet<Link> _toAdjust = [];
    private uint _nextIncomingId;

    /// <summary>Why the broker ends the session; null if it does not. No later frame takes effect.</summary>
    private Amqp10Exception? _error;
    private bool _isEndedByClient;
    private bool _hasSentEnd;
    private int _settlingTransactions;

    public Amqp10Session(ushort number, Amqp10Connection connection, Begin begin)
        : base(number, connection)
    {
        Connection = connection;
        _nextIncomingId = begin.NextOutgoingId;
        Outgoing = new OutgoingWindow(this, begin.IncomingWindow);
        Dispositions = new Dispositions(this);
        Results = new PublishResults(this);
        Publisher = Session.CreatePublisher(Results, Settlements);
    }

    public Amqp10Connection Connection { get; }

    public OutgoingWindow Outgoing { get; }

    public Dispositions Dispositions { get; }

    public PublishResults Results { get; }

    public override Publisher Publisher { get; }

    public override IEnumerable<UnsettledMessage> Uncommitted => Transactions.SelectMany(each => each.Work.Messages);

    public bool IsEnding => _error is not null;

    /// <summary>Whether an unfinished transaction has settled messages of this session.</summary>
    public bool HasMessagesInTransactions => _settlingTransactions > 0;

    public override bool HasPendingConfirms => !Publisher.IsIdle;

    /// <summary>
    /// In AMQP 1.0, credit does not depend on settlements. So a settlement may wait for a batch without delaying any delivery.
    /// </summary>
    public override int MaxLingering => Window / 2;

    /// <summary>Zero, because each link reserves its own memory.</summary>
    protected override long ConsumerBytes => 0;

    public IReadOnlyCollection<Link> Links => _links.Values;

    private IEnumerable<ConsumerLink> Consumers => Links.OfType<ConsumerLink>();

    /// <summary>The open transactions that were declared on this session.</summary>
    private IEnumerable<LocalTransaction> Transactions => Links.OfType<CoordinatorLink>().SelectMany(link => link.Declared);

    public override ChannelDetails Describe()
    {
        return new ChannelDetails(
            Number, Results.HasConfirms, IsTransactional: Links.OfType<CoordinatorLink>().Any(), Prefetch: 0, SharedPrefetch: 0,
            Unsettled.Count, Consumers.Count(link => !link.HasEnded), [])
        {
            HasPublished = Results.HasPublished,
            UncommittedPublishes = Transactions.Sum(transaction => transaction.Work.UncommittedPublishes),
            UncommittedSettlements = Transactions.Sum(transaction => transaction.Work.UncommittedSettlements),
        };
    }

    public override IEnumerable<ConsumerDetails> DescribeConsumers(uint fromId) =>
        Consumers.Where(link => !link.HasEnded && link.Id >= fromId).OrderBy(link => link.Id).Select(link => link.Describe());

    public override IEnumerable<LinkDetails> DescribeLinks(uint fromHandle) =>
        Links.Where(link => !link.HasEnded && link.Handle >= fromHandle).OrderBy(link => link.Handle)
            .Select(link => link.DescribeLink()).OfType<LinkDetails>();

    /// <summary>Sends a frame, unless the session has ended.</summary>
    public void Send(Descriptor performative, Action<ValueWriter> fields)
    {
        if (!_hasSentEnd)
        {
            Connection.Send(ValueWriter.Frame(Number, performative, fields));
            _hasSentEnd = performative == Descriptor.End;
        }
    }

    public void SendBegin() => Send(Descriptor.Begin, writer =>
    {
        writer.UShort(Number);
        writer.UInt(0);
        writer.UInt(OwnWindow);
        writer.UInt(OwnWindow);
        writer.UInt((uint)Connection.Options.MaxLinks - 1);
    });

    public void SendEnd(Amqp10Exception? error) => Send(Descriptor.End, writer => error?.WriteTo(writer));

    /// <summary>Writes the fields that begin each <c>flow</c>.</summary>
    public void WriteWindows(ValueWriter writer)
    {
        writer.UInt(_nextIncomingId);
        writer.UInt(OwnWindow);
        writer.UInt(Outgoing.NextId);
        writer.UInt(OwnWindow);
    }

    /// <summary>The running consumer with this <see cref="ConsumerLink.Id"/>, or null.</summary>
    public ConsumerLink? FindConsumer(uint id) => Consumers.FirstOrDefault(link => link.Id == id && !link.HasEnded);

    /// <summary>Counts the transactions for <see cref="HasMessagesInTransactions"/>.</summary>
    public void CountSettlingTransaction(int change)
    {
        _settlingTransactions += change;
        ConnectionInvariant.Require(_settlingTransactions >= 0, "a transaction leaves its session only once");
    }

    /// <summary>Calls <see cref="Link.TryAdjustCredit"/> after the frames of this read, and so after their settlements.</summary>
    public void AdjustLater(Link link) => _toAdjust.Add(link);

    /// <summary>Calls <see cref="Link.TryAdjustCredit"/> now, and later again while that fails.</summary>
    public void Adjust(Link link)
    {
        if (!link.HasEnded && !link.TryAdjustCredit())
        {
            AdjustLater(link);
        }
    }

    public override void GrantWithheldPrefetch()
    {
        if (_toAdjust.Count == 0)
        {
            return;
        }

        // A link that still gets no credit enters the set again.
        Link[] links = [.. _toAdjust];
        _toAdjust.Clear();
        foreach (Link link in links)
        {
            Adjust(link);
        }
    }

    public override ValueTask SendCollectedAsync()
    {
        ValueTask sent = base.SendCollectedAsync();
        return Dispositions.AwaitReplies ? Dispositions.ReplyAfterAsync(sent) : sent;
    }

    /// <summary>
    /// Completes when the earlier publishes and settlements have taken effect. It does not wait for paused publishes, because
    /// the consumers of the session must go on.
    /// </summary>
    /// <returns>False if the client has disconnected, and a settlement may have no effect.</returns>
    public async Task<bool> FlushAsync()
    {
        bool isFlushed = await Publisher.FlushAsync(passesPaused: true);
        await Settlements.FlushAsync();
        return isFlushed;
    }

    /// <summary>Executes a frame of a link, or a disposition. The payload is not used after this method has returned.</summary>
    /// <exception cref="Amqp10Exception">An error closes the connection.</exception>
    public async ValueTask HandleAsync(Value performative, ReadOnlyMemory<byte> payload)
    {
        // A transaction must not commit without one of its frames.
        LocalTransaction? transaction = Connection.Transactions.FindOf(performative.Encoded);
        if (IsEnding)
        {
            transaction?.Fail("a part of the transaction was sent on an ended session");
            return;
        }

        Link? link = null;
        try
        {
            switch (performative.Descriptor)
            {
                case Descriptor.Transfer:
                    var transfer = Transfer.Read(performative);
                    _nextIncomingId++;
                    GrantBeforePublishing();
                    link = Require(transfer.Handle);
                    if (link.HasEnded)
                    {
                        // The client has not seen the detach yet.
                        transaction?.Fail("a message of the transaction was sent on a detached link");
                        break;
                    }

                    await link.OnTransferAsync(transfer, payload);
                    break;
                case Descriptor.Disposition:
                    Dispositions.Settlement? settlement = Dispositions.Read(Disposition.Read(performative));
                    await WaitToSettleAsync();
                    Dispositions.Execute(settlement);
                    break;
                case Descriptor.Flow:
                    var flow = Flow.Read(performative);
                    Outgoing.OnFlow(flow);
                    link = flow.Handle is { } handle ? Require(handle) : null;
                    await (link is { HasEnded: false } ? link.OnFlowAsync(flow) : ValueTask.CompletedTask);
                    break;
                case Descriptor.Attach:
                    await AttachAsync(Attach.Read(performative));
                    break;
                case Descriptor.Detach:
                    await DetachAsync(performative.Fields(Descriptor.Detach));
                    break;
            }
        }
        catch (Exception refused) when (Refusals.IsRefusal(refused))
        {
            Amqp10Exception error = Refusals.Of(refused);
            transaction?.Fail(error.Message);
            await OnErrorAsync(error, link);
        }
    }

    /// <summary>
    /// Ends the session, with two exceptions: a consumer timeout ends only the link that has timed out, and a refused publish
    /// ends only its own link.
    /// </summary>
    public override async ValueTask CloseAsync(ChannelCloseReason reason)
    {
        foreach (PublisherLink link in Links.OfType<PublisherLink>().Where(link => link is { Error: not null, HasEnded: false }))
        {
            await FlushAsync();
            await link.DetachAsync(link.Error);
        }

        if (reason.Late is { } late)
        {
            await FlushAsync();
            await DetachLateAsync(late, new Amqp10Exception(Conditions.DetachForced, reason.Text));
        }
        else if (!ReferenceEquals(reason, AfterPublish))
        {
            await EndAsync(_error ?? new(Conditions.PreconditionFailed, reason.Text) { IsRoutine = reason.IsRoutine });
        }
    }

    public Link? FindLink(uint handle) => _links.GetValueOrDefault(handle);

    /// <summary>Detaches the links that have a <see cref="PublisherLink.Error"/>, between two frames.</summary>
    public void DetachFailedPublishers() => Connection.Channels.RequestClose(Number, AfterPublish);

    /// <summary>Returns the session's messages, and ends its links.</summary>
    /// <param name="error">What the client is told afterwards; null if the client has ended the session.</param>
    public async Task EndAsync(Amqp10Exception? error)
    {
        _isEndedByClient = (_error ?? error) is null;
        await EndAsync();
        if ((_error ??= error) is { } told && !_hasSentEnd)
        {
            Connection.RecordError(ClientErrorReport.SessionClosed, told);
            SendEnd(told);
        }
    }

    /// <summary>Returns the unsent messages first, because the end of the connection would count them as delivered.</summary>
    public override async Task EndWithConnectionAsync(bool isRead)
    {
        if (Connection.LastFrame == LastFrame.Close && (Unsettled.Count > 0 || HasMessagesInTransactions))
        {
            await EndAsync(error: null);
        }

        await base.EndWithConnectionAsync(isRead);
        await StopDeliveriesAsync();
    }

    public override void ReturnAll(SettleOutcome outcome = SettleOutcome.Close)
    {
        Dictionary<uint, ConsumerLink> closing = _isEndedByClient ? Consumers.ToDictionary(link => link.Id) : [];
        foreach (UnsettledMessage message in Unsettled.TakeAll())
        {
            if (closing.TryGetValue(message.Consumer, out ConsumerLink? link))
            {
                link.GiveBack(message);
            }
            else
            {
                Settlements.Add(message.Receipt, outcome);
            }
        }
    }

    public override Task StopDeliveriesAsync() => Task.WhenAll(Consumers.Select(link => link.StopDeliveriesAsync()));

    protected override void DropUnfinished()
    {
        foreach (Link link in Links)
        {
            link.DropUnfinished();
            (link as CoordinatorLink)?.RollBackAll();
        }
    }

    protected override Task EndConsumersAsync() => Task.WhenAll(Links.Select(link => link.DetachAsync(error: null)));

    protected override void DisposeParts()
    {
        Publisher.Complete();
        Outgoing.Dispose();
        Dispositions.Dispose();
        foreach (Link link in Links)
        {
            link.Dispose();
        }

        // Paused messages and transactions may keep the session in memory after its end. No reservation covers its links then, so
        // drop them.
        _links.Clear();
        _links.TrimExcess();
        _toAdjust.Clear();
        _toAdjust.TrimExcess();
    }

    /// <summary>
    /// A queue chooses the consumer of a message by the credit that it knows, so earlier flows go first. While the publisher is
    /// busy, settlements may wait behind its messages, and a grant must not overtake those settlements.
    /// </summary>
    private void GrantBeforePublishing()
    {
        if (Publisher.IsIdle)
        {
            GrantWithheldPrefetch();
        }
    }

    /// <summary>Detaches the link of a message that is still unsettled. A transaction that settles it is rolled back.</summary>
    private Task DetachLateAsync(UnsettledMessage late, Amqp10Exception error)
    {
        LocalTransaction? transaction = Transactions.FirstOrDefault(each => each.Work.Messages.Contains(late));
        Amqp10Session? owner = Unsettled.Find(late.Tag) == late ? this : transaction?.SettlingSession;

        // The link ends first, so that it does not get its messages back.
        Task detached = owner?.FindConsumer(late.Consumer)?.DetachAsync(error) ?? Task.CompletedTask;
        transaction?.Abort(error.Message);
        return detached;
    }

    private Link Require(uint handle) => _links.GetValueOrDefault(handle)
        ?? throw new Amqp10Exception(Conditions.UnattachedHandle, $"no link has the handle {handle}");

    private async Task OnErrorAsync(Amqp10Exception error, Link? link)
    {
        if (error.Scope == ErrorScope.Connection)
        {
            throw error;
        }

        // A pre-settled message that is too large ends the session, as in RabbitMQ, so that a client replaces its cached link.
        bool endsLink = error.Scope == ErrorScope.Link
            && (error.Condition, link) is not (Conditions.MessageSizeExceeded, PublisherLink);
        await FlushAsync();
        await (endsLink && link is not null ? link.DetachAsync(error) : EndAsync(error));
    }

    private async Task AttachAsync(Attach attach)
    {
        int maxLinks = Connection.Options.MaxLinks;
        if (attach.Handle >= maxLinks)
        {
            throw Frames.Invalid($"the handle {attach.Handle} is above the handle-max of {maxLinks - 1}; begin another session");
        }

        if (_links.ContainsKey(attach.Handle))
        {
            throw new Amqp10Exception(Conditions.HandleInUse, $"a link has the handle {attach.Handle} already");
        }

        await Connection.Outbox.WhenSpaceAsync();
        await FlushAsync();
        Link link = await new Attachment(this, attach).OpenAsync();
        _links.Add(attach.Handle, link);
        await link.OnAttachedAsync();
    }

    private async Task DetachAsync(ValueReader fields)
    {
        Link link = Require(Mandatory.Of(fields.Next(), "handle"));
        bool isClosed = fields.Next().ToBoolean() ?? false;
        await FlushAsync();
        await Dispositions.ReplyAfterAsync(ValueTask.CompletedTask);
        await link.DetachAsync(error: null, isClosed);
        _links.Remove(link.Handle);
        _toAdjust.Remove(link);
        link.Dispose();
    }
}
