using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>An open connection, as its channels see it.</summary>
/// <param name="queues">The node.</param>
/// <param name="outbox">What is sent to the client.</param>
/// <param name="shares">What all connections share.</param>
/// <param name="ids">The ids of all sessions and consumers.</param>
internal sealed class ClientSession(IQueueService queues, Outbox outbox, NodeShares shares, SessionIds ids)
{
    /// <summary>The time between two attempts of something that must be done.</summary>
    public static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The largest declaration or binding that may use the reserve of a disk.</summary>
    private const int SmallDeclarationBytes = 1_024;
    private const int SmallBindingParts = 10;

    private readonly HashSet<uint> _consumerIds = [];

    private SendPermissions? _sends;
    private ServingPeriod? _period;

    /// <summary>The number of the session within the run of the node.</summary>
    public uint Number { get; } = ids.Reserve();

    public IQueueService Queues => queues;

    public Outbox Outbox => outbox;

    public LeavingDeadLetters DeadLetters { get; } = new(queues);

    public PublishWindow Publishes => shares.Publishes;

    /// <summary>What the clients of all nodes use.</summary>
    public ClientCounts Counts => shares.Counts;

    /// <summary>The limits that it shares with other clients.</summary>
    public ClientLimits Limits => shares.Limits;

    public required ClientMemory.Account Memory { get; init; }

    /// <summary>The client, once it has logged in.</summary>
    public Caller Caller
    {
        get;
        set => (field, _sends) = (value, new SendPermissions(value));
    } = null!;

    /// <summary>Whose share its consumers count for.</summary>
    public ulong UserTag => User.TagOf(Caller.Login.User);

    /// <summary>The virtual host that the client has opened.</summary>
    public VirtualHostInfo VirtualHost { get; set; }

    public int MaxFrameBytes { get; set; }

    /// <summary>Whether the client wants to know when a consumer ends.</summary>
    public bool WantsCancels { get; set; }

    /// <summary>The constructor of the connection creates it, before other threads can.</summary>
    public PublishPause Pause => field ??= new PublishPause(this, shares.Paused);

    public KnownExchanges Exchanges => field ??= new KnownExchanges(this);

    /// <summary>Whether the client has gone, or is about to.</summary>
    public bool HasEnded { get; set; }

    /// <summary>
    /// Whether the node has been cut off since the login. Other clients may have the messages of
    /// this one by now. It is true before the connection is closed for this reason.
    /// </summary>
    public bool IsCutOff => _period is { HasEnded: true };

    /// <summary>Closes the connection, and tells the client why.</summary>
    public required Action<AmqpException> Close { get; init; }

    /// <summary>Closes the connection because of an internal error.</summary>
    public required Action<Exception> Fail { get; init; }

    /// <summary>Writes to the log that the client publishes without confirms.</summary>
    public required Action WarnOfNoConfirms { private get; init; }

    /// <inheritdoc cref="IListedClient.PublishesWithoutConfirms"/>
    public bool PublishesWithoutConfirms { get; private set; }

    /// <summary>An id for a consumer. It is reserved until <see cref="ReleaseId"/> or <see cref="ReleaseIds"/>.</summary>
    public uint ReserveId()
    {
        uint id = ids.Reserve();
        _consumerIds.Add(id);
        return id;
    }

    /// <summary>No further request will name this consumer.</summary>
    public void ReleaseId(uint id)
    {
        if (_consumerIds.Remove(id))
        {
            ids.Release(id);
        }
    }

    /// <summary>An id that only one request names.</summary>
    public uint NextId()
    {
        uint id = ids.Reserve();
        ids.Release(id);
        return id;
    }

    /// <summary>The connection has ended.</summary>
    public void ReleaseIds()
    {
        foreach (uint id in _consumerIds.Append(Number))
        {
            ids.Release(id);
        }
    }

    /// <summary>
    /// Whether the login can be checked now. If not, close the socket before
    /// <c>connection.start</c>. After that method, clients report any end as a wrong password.
    /// </summary>
    public async Task<bool> ReachesLeaderAsync() =>
        (await queues.ReadAsync(_ => true, queues.Status.Serving?.Ended ?? default)).Outcome == RequestOutcome.Replied;

    /// <summary>Ties the connection to the node's current <see cref="ServingPeriod"/>.</summary>
    public CancellationTokenRegistration CloseWhenCutOff()
    {
        _period = queues.Status.Serving!;
        return _period.Ended.Register(() => Close(Refusals.CutOff()));
    }

    /// <summary>The client has published without a confirm. The first time, this warns.</summary>
    public void RecordUnconfirmedPublish()
    {
        if (!PublishesWithoutConfirms)
        {
            PublishesWithoutConfirms = true;
            WarnOfNoConfirms();
        }
    }

    /// <summary>Marks a request as one of this connection and its user. Such requests take effect in order.</summary>
    public QueueRequest AsSender(in QueueRequest request) =>
        Caller.AsSender(request with { Client = new RequestClient(VirtualHost.Number, this) });

    /// <summary>The name of a queue in the virtual host of the client.</summary>
    public QueueName QueueNamed(ReadOnlyMemory<byte> name) => new(name, VirtualHost.Number);

    /// <summary>Carries out an operation.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="what">What it is about, for the text of a refusal, for example "queue
    /// 'a'".</param>
    /// <param name="consumer">The consumer that it subscribes or cancels, if it does.</param>
    /// <exception cref="AmqpException">It was refused.</exception>
    public async ValueTask<OperationResult> DoAsync<T>(T operation, string what, IDeliveryTarget? consumer = null)
        where T : IOperation
    {
        QueueRequest request = AsSender(QueueRequest.Of(operation));
        if (operation is DeclareQueue or DeclareExchange or Bind { Parts: <= SmallBindingParts }
            && request.Encoded.Length <= SmallDeclarationBytes)
        {
            // Consumers declare before they consume, and only they can free a full disk.
            request = request with { AddsToQueues = false };
        }

        OperationResult result;
        try
        {
            result = await (operation is Transaction transaction
                ? Pause.CommitAsync(
                    () => Caller.SubmitAsync(request, null, CancellationToken.None),
                    transaction.Publishes.Sum(publish => (long)publish.Content.EncodedBytes))
                : Caller.SubmitAsync(request, consumer, CancellationToken.None));
        }
        catch (ProblemException refused)
        {
            throw Refusals.Of(refused.Problem);
        }

        return result.Outcome != RequestOutcome.Replied ? throw Refusals.Of(result.Outcome)
            : operation is DeclareQueue declare
                && Outcomes.QueueLimitText(result.Reply, $"{declare.Queue}", $"{VirtualHost.Name}") is { } text
                ? throw new AmqpException(ReplyCode.PreconditionFailed, text)
            : result.Reply.Refusal != Refusal.None ? throw Refusals.Of(result.Reply, $"{what} in vhost '{VirtualHost.Name}'")
            : result;
    }

    /// <summary>Requires that the client may publish a message, and that its exchange exists.</summary>
    /// <exception cref="AmqpException">It may not.</exception>
    public ValueTask RequirePermissionAsync(in Publish publish)
    {
        ValueTask check = _sends!.RequireAsync(publish);
        var exchange = new Utf8Text(publish.Content.Exchange);
        return check.IsCompletedSuccessfully ? Exchanges.RequireAsync(exchange) : AwaitAsync(check, exchange);

        async ValueTask AwaitAsync(ValueTask check, Utf8Text exchange)
        {
            try
            {
                await check;
            }
            catch (ProblemException refused)
            {
                throw Refusals.Of(refused.Problem);
            }

            await Exchanges.RequireAsync(exchange);
        }
    }

    /// <summary>
    /// Carries out an operation whose result nobody needs, and which may be done twice. It is
    /// repeated until it is done. Otherwise messages would stay with a client that has gone.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="consumer">The consumer that it cancels, if it does.</param>
    /// <returns>Ends after the first attempt.</returns>
    public async Task DoOrRepeatAsync(QueueRequest request, IDeliveryTarget? consumer = null)
    {
        request = AsSender(request);
        if (MustRepeat(await queues.SubmitAsync(request, consumer, CancellationToken.None)))
        {
            _ = RepeatAsync(request, consumer);
        }
    }

    /// <summary>Carries out an operation whose object may be gone already.</summary>
    /// <inheritdoc cref="DoAsync"/>
    public async ValueTask<RequestResult> DoIfFoundAsync<T>(T operation, string what, IDeliveryTarget? consumer = null)
        where T : IOperation
    {
        try
        {
            return (await DoAsync(operation, what, consumer)).Reply;
        }
        catch (AmqpException missing) when (missing.Code == ReplyCode.NotFound)
        {
            return default;
        }
    }

    /// <summary>Reads the state. The read is linearizable.</summary>
    /// <exception cref="AmqpException">The node cannot read now.</exception>
    public async ValueTask<TValue?> ReadAsync<TValue>(Func<QueueEngine, TValue> read)
    {
        ReadResult<TValue> result = await queues.ReadAsync(read, CancellationToken.None);
        return result.Outcome == RequestOutcome.Replied ? result.Value : throw Refusals.Of(result.Outcome);
    }

    private static bool MustRepeat(in OperationResult result) =>
        result.Outcome is not (RequestOutcome.Replied or RequestOutcome.Stopping);

    private async Task RepeatAsync(QueueRequest request, IDeliveryTarget? consumer)
    {
        do
        {
            await Task.Delay(RetryInterval);
        }
        while (MustRepeat(await queues.SubmitAsync(request, consumer, CancellationToken.None)));
    }
}
