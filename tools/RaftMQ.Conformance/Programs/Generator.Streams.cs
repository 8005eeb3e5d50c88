namespace RaftMQ.Conformance.Programs;

// This part of the generator makes programs with the streams q0 and q1, and the queue q2, whose dead letters go to q0.
internal sealed partial class Generator
{
    /// <summary>
    /// Whether RabbitMQ may write different messages into one chunk. RabbitMQ filters whole chunks, and <c>last</c> is the last
    /// chunk, so the results would depend on its timing.
    /// </summary>
    private bool MayShareChunks => Has(Feature.Transactions) || Has(Feature.DeadLetters);

    /// <inheritdoc cref="Generate"/>
    public static Recording GenerateWithStreams(int seed) =>
        new($"{seed}", WithoutQuorumPriorities(new Generator(seed).BuildWithStreams()), []);

    private List<Method> BuildWithStreams()
    {
        // The brokers route the messages of a transaction at different times, so the routes must not change.
        _features.ExceptWith(Has(Feature.Transactions) ? [Feature.Deletes] : []);
        DeclareStreams();
        Array.ForEach(_channels, Prepare);
        for (int count = _random.Next(6); count > 0; count--)
        {
            Append();
        }

        AddRandomSteps(StreamChoices);
        Add(0, Method.QueueList);
        Add(Spare, "channel.close");
        Add(Spare, "basic.qos prefetch-count=1000");
        Add(Spare, "basic.consume queue=q0 consumer-tag=drain-q0 arguments={x-stream-offset=first}");
        Add(Spare, "basic.consume queue=q1 consumer-tag=drain-q1 arguments={x-stream-offset=0}");
        return _steps;
    }

    private (int Weight, Action Add)[] StreamChoices() =>
    [
        (20, Append),
        (_consumers.Count == 0 ? 30 : 8, Read),
        (_holders.Count > 0 ? 18 : 0, Settle),
        (_consumers.Count > 0 ? 3 : 0, Cancel),
        (Weight(Feature.DeadLetters, 4), RejectIntoStream),
        (Weight(Feature.Recover, _holders.Count > 0 ? 4 : 0), () => Add(Pick(_holders), "basic.recover requeue")),
        (_transactional.Count > 0 ? 12 : 0, EndTransaction),
        (Weight(Feature.Closes, 4), Close),
        (Weight(Feature.Deletes, 3), DeleteStream),
        (Weight(Feature.Redeclarations, 10), Redeclare),
        (Weight(Feature.Policies, 5), ChangeStreamPolicy),
        (2 + Weight(Feature.Mistakes, 12), MakeStreamMistake),
    ];

    private void DeclareStreams()
    {
        Add(Spare, $"queue.declare queue=q0 durable arguments={{x-queue-type=stream {StreamSettings("x-")}}}");
        Add(Spare, $"queue.declare queue=q1 durable arguments={{x-queue-type=stream {StreamSettings("x-")}}}");
        _queues.AddRange(_steps);
        Add(Spare, $"queue.declare queue=q2 durable arguments={{x-queue-type={(Chance(_quorumPercent) ? "quorum" : "classic")} "
            + "x-dead-letter-exchange=\"\" x-dead-letter-routing-key=q0}");
        if (Has(Feature.Exchanges))
        {
            Add(Spare, $"exchange.declare exchange=e0 type={AnyType()}");
            _exchanges.Add(_steps[^1]);
            _queues.ForEach(stream => Bind($"queue.bind queue={stream.Queue} exchange", _exchanges[0]));
        }
    }

    private string StreamSettings(string prefix) =>
        string.Join(' ', Setting.OfStreams.Select(setting => Maybe(25, $"{prefix}{setting.Key}={Word(setting.Valid)}")));

    private void Append()
    {
        Publish(_exchanges.Count > 0 && Chance(50) ? $"exchange=e0 routing-key={AnyKey()}" : $"routing-key={AnyQueue()}");

        // RabbitMQ adds a missing delivery mode. Set one, so that this allowed difference stays rare.
        Method publish = _steps[^1];
        Table fields = Has(Feature.Properties) ? publish.Fields : publish.Fields.With("delivery-mode", Pick(1L, 2L));
        Table headers = publish.Headers.With("x-stream-filter-value", Word("a a b c"));
        _steps[^1] = publish.With(Chance(60) ? fields.With("headers", headers) : fields);
    }

    private void RejectIntoStream()
    {
        Add(Spare, $"basic.publish routing-key=q2 body=m{++_messages} delivery-mode=2");
        Add(Spare, "basic.get queue=q2");
        Add(Spare, "basic.reject pick=-1");
    }

    private void Read()
    {
        (int channel, string stream, string tag) = (Pick(_channels), AnyQueue(), $"c{_steps.Count}");
        string start = !MayShareChunks && !Has(Feature.Bursts) && Chance(25) ? "last"
            : Word("first first first next 0 1 2:I 3:b 5 -1 1h 1Y 1700000000:T 4000000000:T");
        string filter = $"x-stream-filter={Pick("a", "b", "[a]", "[b c]")} "
            + Maybe(50, $"x-stream-match-unfiltered={Word("true true false")}");

        // An error may have closed the channel since its last basic.qos.
        Add(channel, $"basic.qos prefetch-count={_prefetch}");
        Add(channel, $"basic.consume queue={stream} consumer-tag={tag} {Maybe(15, "exclusive")} "
            + $"arguments={{{Maybe(85, $"x-stream-offset={start}")} {Maybe(MayShareChunks ? 0 : 45, filter)}}}");
        _consumers.Add((channel, tag, stream));
        _holders.Add(channel);
    }

    private void DeleteStream()
    {
        Method stream = Pick(_queues);
        Add(Spare, $"queue.delete queue={stream.Queue} {Maybe(15, Word("if-empty if-unused"))}");
        _steps.Add(stream);
    }

    /// <summary>Adds a policy. A key of other queue types may keep the whole policy away from the streams.</summary>
    private void ChangeStreamPolicy()
    {
        Setting other = Pick([.. Setting.All.Where(setting => setting.Feature is not (Feature.Bytes or Feature.Alternates))]);
        int name = _random.Next(3);
        bool isOperator = Chance(20);
        Add(0, $"{(isOperator ? "operator-policy" : "policy")}.put name=p{name} pattern=\"^q[01]\" priority={name} "
            + $"apply-to={Word("all queues queues streams streams quorum_queues")} "
            + $"definition={{{(isOperator ? "max-length-bytes=200000000" : StreamSettings(""))} "
            + $"{Maybe(40, $"{other.Key}={Word(other.Valid)}")}}}");
    }

    private void MakeStreamMistake()
    {
        (Setting own, Setting other) = (Pick(Setting.OfStreams), Pick(Setting.All));
        string declare = $"queue.declare queue={NewQueue} durable";
        string consume = $"basic.consume consumer-tag={NewQueue} queue";
        switch (_random.Next(32))
        {
            case < 19:
                Add(Spare, Pick(
                    $"{declare} arguments={{x-queue-type=stream x-{own.Key}={Word(own.Odd)}}}",
                    $"{declare} arguments={{x-queue-type=stream x-{other.Key}={Word(other.Valid)}}}",
                    $"{declare} arguments={{x-queue-type={Word("classic quorum")} x-{own.Key}={Word(own.Valid)}}}",
                    $"{declare} {Pick("durable=false", "exclusive", "auto-delete", "queue=\"\" alias=odd")} "
                        + "arguments={x-queue-type=stream}"));
                break;
            case < 23:
                Add(0, $"{Word("policy operator-policy")}.put name=odd pattern=^none$ definition={{{own.Key}={Word(own.Odd)}}}");
                break;
            case < 31:
                Add(Spare, "basic.qos prefetch-count=1");
                Add(Spare, Pick(
                    $"{consume}=q2 arguments={{{Word("x-stream-offset=first x-stream-filter=a x-stream-match-unfiltered")}}}",
                    $"{consume}=q0 arguments={{x-priority={Word("0 1")}}}",
                    $"{consume}=q0 arguments={{x-stream-offset={Word("0s 1d \"5\" soon")}}}"));
                break;
            default:
                Add(Spare, "channel.close");
                Add(Spare, Pick("basic.get queue=q0", "queue.purge queue=q0", $"{consume}=q0", $"{consume}=q0 no-ack"));
                break;
        }
    }
}
