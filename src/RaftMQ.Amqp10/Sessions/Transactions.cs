namespace RaftMQ.Amqp10.Sessions;

/// <summary>
/// The open transactions of a connection (AMQP 1.0, part 4). They belong to the connection, because AMQPNetLite controls its
/// transactions from a session of their own.
/// </summary>
internal sealed class Transactions(Amqp10Connection connection)
{
    /// <summary>The places of the transactions in the lists of their coordinators.</summary>
    private readonly Dictionary<ulong, LinkedListNode<LocalTransaction>> _open = [];
    private ulong _lastId;

    public bool HasDeclared => _lastId > 0;

    public ulong Declare(CoordinatorLink coordinator)
    {
        var transaction = new LocalTransaction(++_lastId, connection, coordinator.Session);
        _open.Add(transaction.Id, coordinator.Declared.AddLast(transaction));
        return transaction.Id;
    }

    /// <exception cref="Amqp10Exception">The transaction is not open.</exception>
    public LocalTransaction Require(ulong id) => Find(id) ?? throw LocalTransaction.Unknown();

    public LocalTransaction? Find(ulong? id) => id is null ? null : _open.GetValueOrDefault(id.Value)?.Value;

    /// <summary>
    /// Tells a transaction that a session has work for it. The reader calls this, because the frame may still wait in its busy
    /// session when another session executes the discharge.
    /// </summary>
    public void OnReceived(in ChannelFrame frame) => FindOf(frame.Payload)?.AddSession(frame.Channel);

    /// <summary>The open transaction that a transfer or a disposition names; null for any other frame.</summary>
    public LocalTransaction? FindOf(ReadOnlyMemory<byte> frame)
    {
        if (_open.Count == 0)
        {
            return null;
        }

        try
        {
            Value performative = new ValueReader(frame).Next();
            return Find(performative.Descriptor switch
            {
                Descriptor.Transfer => Transfer.Read(performative).Transaction,
                Descriptor.Disposition => Disposition.Read(performative).State.Transaction,
                _ => null,
            });
        }
        catch (Amqp10Exception)
        {
            // The session reports a malformed frame, in its order.
            return null;
        }
    }

    /// <summary>Removes a transaction, which the caller must then commit or roll back.</summary>
    /// <inheritdoc cref="Require" path="/exception"/>
    public LocalTransaction Take(ulong id)
    {
        if (!_open.Remove(id, out LinkedListNode<LocalTransaction>? taken))
        {
            throw LocalTransaction.Unknown();
        }

        taken.List!.Remove(taken);
        if (_open.Count < _open.Capacity / 8)
        {
            _open.TrimExcess();
        }

        return taken.Value;
    }
}

/// <summary>One transaction. Any session may add work to it, until its discharge has begun.</summary>
internal sealed class LocalTransaction
{
    /// <summary>The memory of the transaction's objects, and of its entry in the table.</summary>
    private const int ObjectBytes = 832;

    /// <summary>The memory of an entry in a set that grows by doubling.</summary>
    private const int SessionBytes = 40;

    private readonly Amqp10Connection _connection;
    private readonly Reservation _memory;

    /// <summary>The numbers of the sessions that have received frames of this transaction.</summary>
    private readonly HashSet<ushort> _sessions = [];
    private bool _isDischarged;

    /// <summary>The messages that have begun, and are neither complete nor aborted. They prevent a commit (4.4.1).</summary>
    private int _incomplete;

    /// <summary>Why a part of the work was refused, so that the transaction can only be rolled back; otherwise null.</summary>
    private string? _failure;

    /// <param name="session">The session of the coordinator.</param>
    public LocalTransaction(ulong id, Amqp10Connection connection, Amqp10Session session)
    {
        Id = id;
        _connection = connection;
        _memory = connection.Memory.Reserve(MemoryUse.Buffered);
        _memory.Add(ObjectBytes);
        Work = new(connection.Memory, connection.Session, session.Unsettled, session.Settlements);
        Work.Begin();
    }

    public ulong Id { get; }

    public ChannelTransaction Work { get; }

    /// <summary>The session whose messages the transaction settles; null for none.</summary>
    public Amqp10Session? SettlingSession { get; private set; }

    private IEnumerable<ConsumerLink> SettlingLinks =>
        SettlingSession?.Links.OfType<ConsumerLink>().Where(link => !link.HasEnded) ?? [];

    public static Amqp10Exception Unknown() =>
        new(Conditions.UnknownTransaction, "the transaction is not open; declare one on this connection");

    public void Fail(string reason) => _failure ??= reason;

    /// <summary>Undoes the work now. The transaction stays open, so that its commit can tell the client why it fails.</summary>
    public void Abort(string reason)
    {
        Fail(reason);
        UndoWork();
        SettlingSession?.CountSettlingTransaction(-1);
        SettlingSession = null;
    }

    public void AddSession(ushort number)
    {
        if (_sessions.Add(number))
        {
            _memory.Add(SessionBytes);
        }
    }

    /// <summary>Completes when all work that the client has sent before the discharge is in the transaction.</summary>
    /// <param name="discharging">The session that executes the discharge.</param>
    public async ValueTask WhenCompleteAsync(Amqp10Session discharging)
    {
        if (!await discharging.FlushAsync() || !await _connection.Channels.WaitToCommitAsync(discharging.Number, _sessions))
        {
            Fail("the connection has ended");
        }
    }

    public void CountIncomplete(int change) => _incomplete += change;

    /// <summary>Keeps a copy of a message that has passed <see cref="ChannelTransaction.CheckAsync"/>.</summary>
    public void Publish(in NewMessage message)
    {
        RequireOpen();
        Work.Add(message);
    }

    /// <summary>After an exception the session must end, which returns the messages.</summary>
    public void Settle(
        Amqp10Session session, SettleOutcome outcome, List<UnsettledMessage> messages, SettleDetails? details, bool isForgotten)
    {
        RequireOpen();
        Work.SettleOn(session);
        if (SettlingSession is null)
        {
            // The transaction keeps the session in memory, also after the session has ended.
            _memory.Add(ClientChannel.ChannelBytes);
            session.CountSettlingTransaction(1);
            SettlingSession = session;
        }

        if (!Work.TryAdd(outcome, messages, details, isForgotten))
        {
            throw _connection.LackOfMemory();
        }
    }

    /// <exception cref="Amqp10Exception">The transaction was rolled back, or its outcome is unknown.</exception>
    public async Task CommitAsync()
    {
        BeginDischarge();
        if (_incomplete > 0)
        {
            Fail("a message of the transaction is incomplete, or has ended its link");
        }

        List<(uint First, uint Last, SettleOutcome Outcome)> awaited = AwaitedRanges();
        try
        {
            if (_failure is not null)
            {
                throw new TransactionException(_failure);
            }

            await Work.CommitAsync(returnsUnroutable: false);
        }
        catch (Exception refused) when (Refusals.IsRefusal(refused) && Refusals.Of(refused) is { Scope: ErrorScope.Link } error)
        {
            UndoWork();
            if (error.Problem is { Queue: { } queue } problem && problem.Reason == Reason.NoSuchQueue)
            {
                DetachPublishersOf(Utf8Text.Of(queue));
            }

            throw new Amqp10Exception(Conditions.TransactionRollback, error.Message) { Problem = error.Problem };
        }
        finally
        {
            Free();
        }

        foreach ((uint first, uint last, SettleOutcome outcome) in awaited)
        {
            SettlingSession!.Dispositions.Send(isReceiver: false, first, last, writer => Dispositions.Write(writer, outcome switch
            {
                SettleOutcome.Accept => Outcome.Accepted,
                SettleOutcome.Discard => Outcome.Rejected,
                SettleOutcome.Fail => Outcome.Failed,
                _ => Outcome.Released,
            }));
        }
    }

    public void Rollback()
    {
        BeginDischarge();
        UndoWork();
        Free();
    }

    /// <summary>
    /// Undoes the publishes and settlements. A delivery becomes unsettled on its link again, unless the client has already
    /// settled it on its side or has detached the link (section 4.4.4.2).
    /// </summary>
    private void UndoWork()
    {
        Dictionary<uint, ConsumerLink> links = SettlingLinks.ToDictionary(link => link.Id);
        foreach (ConsumerLink link in links.Values)
        {
            link.Groups?.OnRollback();
        }

        Work.Rollback(settled => links.GetValueOrDefault(settled.Message.Consumer) switch
        {
            null => SettleOutcome.Close,
            var link => settled.IsForgotten ? link.OnRolledBack(settled.Message) : null,
        });
        SettlingSession?.Settlements.Send();
    }

    /// <summary>Otherwise a worker would go on, and each of its inputs would fail until the queue parks it.</summary>
    private void DetachPublishersOf(Utf8Text deletedQueue)
    {
        foreach (ushort number in _sessions)
        {
            foreach (PublisherLink link in _connection.Channels.Find(number)?.Links.OfType<PublisherLink>() ?? [])
            {
                link.OnQueueMissing(deletedQueue);
            }
        }
    }

    private void BeginDischarge()
    {
        ConnectionInvariant.Require(!_isDischarged, "a transaction is committed or rolled back only once");
        _isDischarged = true;
    }

    private void RequireOpen()
    {
        if (_isDischarged)
        {
            throw Unknown();
        }
    }

    /// <summary>The deliveries that the client leaves to the broker to settle after the commit.</summary>
    private List<(uint First, uint Last, SettleOutcome Outcome)> AwaitedRanges()
    {
        List<(uint First, uint Last, SettleOutcome Outcome)> ranges = [];
        foreach (PendingSettlement settled in Work.Settled.Where(each => !each.IsForgotten))
        {
            uint id = Dispositions.IdOf(settled.Message.Tag);
            if (ranges is [.., var last] && last.Last + 1L == id && last.Outcome == settled.Outcome)
            {
                ranges[^1] = last with { Last = id };
            }
            else
            {
                ranges.Add((id, id, settled.Outcome));
            }
        }

        return ranges;
    }

    private void Free()
    {
        foreach (ConsumerLink link in SettlingLinks)
        {
            link.Groups?.Clear();
        }

        SettlingSession?.CountSettlingTransaction(-1);
        Work.Dispose();
        _memory.Dispose();
    }
}
