using System.Globalization;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Events;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Patterns;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Server.Formats;

/// <summary>
/// What the recorded requests of log entries in <c>tests/formats</c> mean. Add samples, but change none. Any two fields of an
/// operation differ in one of its samples, so that two swapped fields fail.
/// </summary>
public sealed class ReleasedEntryTests
{
    private const string Fixture = "operations.txt";
    private const uint Host = 70;

    private static readonly QueueName Jobs = QueueName.Of("jobs", Host);
    private static readonly Utf8Text Name = Utf8Text.Of("name");
    private static readonly Utf8Text Target = Utf8Text.Of("target");
    private static readonly Utf8Text Key = Utf8Text.Of("key");
    private static readonly byte[] Properties = [0x80, 0, 1, (byte)'t'];
    private static readonly FieldTable Arguments = FieldTable.Of([new("x-max-length", 9L)]);
    private static readonly ResourceLimits Quota = ResourceLimits.None.With(Resource.Connections, 5);
    private static readonly Publish Plain = new(new MessageContent(Name.Bytes, Key.Bytes, "body"u8.ToArray()));
    private static readonly Publish OfDevice =
        new(new MessageContent(MqttTopics.Exchange.Bytes, Key.Bytes, "body"u8.ToArray())) { VirtualHost = Host };

    private static readonly Settle Accept = new(2, SettleOutcome.Accept, ReceiptList.Of(new Receipt(300, 4), new Receipt(5, 6)));
    private static readonly DeclareQueue Declare = new(Jobs, QueueDeclaration.WithPresets(QueueType.Stream));

    private static readonly SettingLayers Presets = new(QueueDeclaration.WithPresets(QueueType.Classic));

    private static readonly QueueDeclaration WithOwnArgument =
        new(QueueType.Classic, FieldTable.Of([new("x-retry-delay", 7L)]), durable: true, autoDelete: false);

    private static readonly SettingChanges Changes = new SettingChanges()
        .Set(QueueSetting.MaxFailures, 3).Set(QueueSetting.TimeToLiveMs, null).SetDeadLetters(new DeadLetterTarget(Target, Key));

    /// <summary>The name of a sample is its kind and its number within the kind. So a new sample comes last.</summary>
    private static readonly IOperation[] Operations =
    [
        Plain with { VirtualHost = Host, Priority = 2, TimeToLiveMs = 3_000, DelayMs = 4_000, Id = Target.Bytes },
        Plain with { Content = Plain.Content with { Properties = Properties }, MustRoute = true },
        Plain with { MayBePartial = true },
        Plain with { HasMoreKeys = true },
        Plain with { IsStrict = true, Priority = 0 },
        new Receive(Jobs, MaxMessages: 2, LeaseMs: 3_000) { MaxBytes = 4, RemoveAtDeadline = true },
        new Receive(Jobs, MaxMessages: 2, LeaseMs: 0) { Consumer = 3, AutoAck = true, Session = 4, User = 5 },
        Accept,
        Accept with { Outcome = SettleOutcome.Fail, DelayMs = 7_000, IsOfReceive = true },
        new Subscribe(Jobs, Consumer: 2, Session: 3, Prefetch: 4) { Priority = -5, Exclusive = true, User = 6 },
        new Subscribe(Jobs, Consumer: 2, Session: 3, Prefetch: 4) { AutoAck = true },
        new Subscribe(Jobs, Consumer: 2, Session: 3, Prefetch: 4) { Mode = PrefetchMode.Metered },
        new SetPrefetch(Consumer: 3, Messages: 4) { Mode = PrefetchMode.More },
        new Cancel(Consumer: 2, ReturnHeld: true),
        new EndSession(Session: 2),
        new OpenRun(Node: 2, Former: 3, Nonce: 4) { LostAfterMs = 10_000 },
        new EndRun(Run: 2),
        new AdvanceTime { ServingSinceMs = 2, Step = new ClockStep(FromMs: 3, OffsetMs: -4) },
        Declare with { Overrides = Changes, Owner = 2, OwningUser = 3, MustBeNew = true },
        Declare with { Declaration = new(QueueType.Quorum, Arguments, durable: true, autoDelete: false) },
        Declare with { Declaration = new(QueueType.Classic, default, durable: false, autoDelete: true) },
        Declare with { MustExist = true },
        new ChangeQueue(Jobs, Changes, Session: 2) { Removed = [QueueSetting.MaxBytes, QueueSetting.Overflow] },
        new DeleteQueue(Jobs, Session: 2) { IfUnused = true, IfEmpty = true },
        new DeleteQueue(Jobs) { IfEmpty = true, IgnoresDelivered = true },
        new PurgeQueue(Jobs, Session: 2) { QueueId = 3, Below = 4, IncludesParked = true },
        new RedriveQueue(Jobs, Session: 2) { QueueId = 3, Below = 5, ToSource = true, From = 4 },
        new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxQueues, 200).Set(EngineLimit.MaxBytes, 300)),
        new Transaction([Accept], [Plain, Plain with { Priority = 3 }]) { SkipsDeletedQueues = true },
        new DeclareExchange(Host, Name, new(ExchangeType.Topic) { AutoDelete = true, Alternate = Target }),
        new DeclareExchange(Host, Name, new(ExchangeType.Headers) { IsInternal = true, Durable = true, Arguments = Arguments }),
        new DeclareExchange(Host, Name, new(ExchangeType.Direct) { Durable = false, IsDelayed = true }),
        new DeclareExchange(Host, Name, new(ExchangeType.Fanout) { Durable = true, HasEmptyAlternate = true }),
        new DeleteExchange(Host, Name) { IfUnused = true },
        new DeleteExchange(Host, Name) { DeletesMessages = true },
        new Bind(Host, Exchange: Name, Target, RoutingKey: Key) { ToExchange = true, Arguments = Arguments },
        new Bind(Host, Exchange: Name, Target, RoutingKey: Key) { Removes = true, Session = 2 },
        new CreateVirtualHost(Name) { DefaultQueueType = QueueType.Quorum, Description = "text", Tags = "a,b" },
        new DeleteVirtualHost(Name) { IfEmpty = true },
        new SetPolicy(new Policy(Host, Name, Pattern: Key, Priority: -3, PolicyScope.QuorumQueues)
            { IsOperator = true, Dialect = Dialect.Version4 }.Define(FieldTable.Of([new("max-length", 9L)]), out _)!),
        new SetPolicy(new Policy(Host, Name, Pattern: Key, Priority: 0, PolicyScope.All)
            .Define(FieldTable.Of([new("max-length", 9L)]), out _)!),
        new DeletePolicy(Host, Name) { IsOperator = true },
        new SetUser("zoë", UserCondition.IfNew) { Role = UserRole.Operator, PasswordHash = "hash", Tags = "tag", Limits = Quota },
        new SetUser("zoë", UserCondition.IfSamePassword) { PasswordHash = "hash", PasswordVersion = 2 },
        new DeleteUser("zoë"),
        new SetPermission(new Permission("zoë", Host, Configure: "c", Write: "w", Read: "r")),
        new DeletePermission("zoë", Host),
        new AddToken(new Token(Id: "id", User: "zoë", Hash: "hash", ExpiresMs: 2_000, Description: "text")),
        new DeleteToken("id"),
        new ChangeVirtualHostLimits(Host, Quota.With(Resource.Queues, null)),
        new RouteDeadLetters([new DeadLetterHeaders(Queue: 2, Position: 3, Properties)]),
        new SetTopicPermission(new TopicPermission("zoë", Host, Exchange: "name", Write: "w", Read: "r")),
        new DeleteTopicPermission("zoë", Host, Exchange: "name"),
        new DeleteTopicPermission("zoë", Host, Exchange: null),
        new StoreOffset(Jobs, Reader: Name, Offset: 200) { QueueId = 3 },
        new StoreOffset(Jobs, Reader: Name, Offset: null),
        new ChangeMessage(Jobs, new MessageHandle(QueueId: 3, Position: 4), MessageAction.Move, Target),
        new ChangeMessage(QueueName.OfExchange(Host, Name), new MessageHandle(QueueId: 3, Position: 4), MessageAction.Redrive),
        new PauseQueue(Jobs, IsPaused: true),
        new MuteWarnings(Jobs with { IsOfExchange = true }, 1 << 14, IsMuted: true),
        default(SkipIds),
        new ForwardDeadLetters([new(Queue: 2, Position: 3, Targets: [4, 5]) { TargetFingerprint = 6, Steps = 7, DelayMs = 8 }]),
        new Subscribe(Jobs, Consumer: 2, Session: 3, Prefetch: 4) { Pool = 5, PoolLimit = 6 },
        new SharePrefetch(Pool: 2, Messages: 3) { Consumer = 4 },
        new OpenRun(Node: 2, Former: 3, Nonce: 4) { LostAfterMs = 10_000, MarksRedelivered = true },
        new EndSession(Session: 2) { HasBroken = true },
        Plain with { Key = new MessageKey(Target, User: 2) },
        Plain with { Key = new MessageKey(Target, User: 2), Cancels = true },
        OfDevice with { Retains = true, Session = 2, PacketId = 3 },
        new ClaimQueue(Jobs, Session: 2, Consumer: 3, Prefetch: 4)
        {
            User = 5,
            ExpiryMs = 6,
            MaxMessages = 7,
            StartsClean = true,
        },
        new ClaimQueue(Jobs, Session: 2, Consumer: 3, Prefetch: 4) { Will = OfDevice, WillDelayMs = 5, MaxMessages = 7 },
        new ChangeFilter(Jobs, Session: 3, new SessionFilter(Key, Qos: 2) { NoLocal = true, Identifier = 4 }),
        new ChangeFilter(Jobs, Session: 3, new SessionFilter(Key, Qos: 1) { RetainAsPublished = true }),
        new ChangeFilter(Jobs, Session: 3, new SessionFilter(Key, Qos: 0)) { Removes = true },
        new CopyRetained(Session: 2, Filter: Key, Below: 3) { From = Target },
        new SettlePackets(Session: 2) { Released = [3, 4], Received = [new Receipt(5, 6)], Completed = [7] },
        new SettlePackets(Session: 2) { WithdrawsWill = true, ExpiryMs = 3 },
        new ImportMessages(Jobs, [new(Plain.Content, MessageState.Ready) { Offset = 2, PublishedDateMs = 3 }]) { Bookmark = Key },
        new ImportMessages(
            Jobs,
            [
                new(Plain.Content, MessageState.Delayed) { DelayMs = 2, TimeToLiveMs = 3, Priority = 4, Group = new(5) },
                new(Plain.Content, MessageState.Parked) { Reason = DeathReason.Failures, Failures = 2, IsRedelivered = true },
            ]),
        new ImportMessages(Jobs, []) { Bookmark = Key, NextOffset = 2 },
        new RemoveExported(Jobs with { IsOfExchange = true }, [new MessageHandle(2, 3), new MessageHandle(4, 5)]),

        // Cluster version 3.
        new AdvanceTime { ServingSinceMs = 2, OutageMs = 3 },
        new ClaimQueue(Jobs, Session: 2, Consumer: 3, Prefetch: 4) { MaxMessages = 7, ArrivedMs = 8 },
        new ChangeFilter(Jobs, Session: 3, new SessionFilter(Key, Qos: 1)) { Retained = RetainHandling.IfNew },
        new ScanRetained(Session: 2) { IsForFullDisk = true },
        OfDevice with { Session = 2, IsUnfenced = true },
        new LeaseMessages(Jobs, [new MessageHandle(2, 3), new MessageHandle(4, 5)], LeaseMs: 6),
        new ImportSession(Jobs, SessionStep.Add, Key, new()
        {
            Bookmark = Utf8Text.Of("source"),
            User = 2,
            IsOfStoredUser = true,
            ExpiryMs = 3,
            MaxMessages = 4,
            NextSequence = 6,
            FirstUnsent = 5,
            Filters = [new(Key, Qos: 2) { NoLocal = true, Identifier = 7 }],
        }),
        new ImportSession(Jobs, SessionStep.Add, Key, new() { UnreleasedIds = [2, 3], UncompletedIds = [4] }),
        new ImportSession(Jobs, SessionStep.Add, Key, new() { Scans = [new(Key, From: Utf8Text.Of("topic"))] }),
        new RemoveSession(Jobs, new SessionVersion(2, 3), [new MessageHandle(4, 5)]) { Deletes = true },
        Plain with { DeliveryTimeMs = 2 },
        new ReportLostResults(Queue: 2, Messages: 3),
        new SetUser("zoë") { RemovesTags = true },
        new PurgeQueue(Jobs) { IsPermanent = true },
        new DeleteQueue(Jobs) { IsPermanent = true },
        new RestoreTrash(Id: 2, Jobs, Target) { RenewsExpired = true },
        new RestoreTrash(Id: 2, QueueName.OfExchange(Host, Name)),
        new EraseTrash(Id: 2, Jobs) { IfEmpty = true },
        new EraseTrash(Id: 2, QueueName.OfExchange(Host, Name)),
        new Subscribe(Jobs, Consumer: 2, Session: 3, Prefetch: 4) { Mode = PrefetchMode.Credit },
        new SetPrefetch(Consumer: 3, Messages: 4) { Mode = PrefetchMode.Drain },
        new Settle(Queue: 2, SettleOutcome.Fail, ReceiptList.Of(new Receipt(3, 4))) { Notes = FieldTable.Of([new("x-a", "b")]) },
        new SetUser("zoë") { Role = UserRole.None, Guard = AdminGuard.Stored },
        new DeleteUser("zoë") { Guard = AdminGuard.StoredOrGuest },
        OfDevice with { Session = 2, GoesToTrash = true },
        new CreateVirtualHost(Name) { IsProtected = true },
        new CreateVirtualHost(Name) { Tags = "a", IsProtected = false },
        new RecordImport(Node: 2, Fingerprints: Target.Bytes),
        new Transaction([Accept], [Plain]) { UsesHeadroom = true },
        new Transaction([Accept], [Plain with { MayBePartial = true }]) { UsesHeadroom = true, IsPipelined = true },
        Declare with { Declaration = Presets.After(WithOwnArgument, out _).Declaration },
    ];

    /// <summary>Enumerations whose numbers are stored, or sent to other nodes.</summary>
    private static readonly Type[] Numbered =
    [
        typeof(QueueSetting), typeof(QueueType), typeof(QueueOverflow), typeof(FailureCounting), typeof(DeadLetterStrategy),
        typeof(DeathReason), typeof(EngineLimit), typeof(Resource), typeof(ExchangeType), typeof(DelayedReturns),
        typeof(PolicyScope), typeof(SettleOutcome), typeof(PrefetchMode), typeof(MessageAction), typeof(UserCondition),
        typeof(UserRole), typeof(NodeLimit), typeof(ChangeOutcome), typeof(MessageState), typeof(QueueRole),
        typeof(EventKind), typeof(EventCause), typeof(DropReason), typeof(Retention), typeof(Message.Flag), typeof(SessionStep),
        typeof(TrashCause), typeof(TrashState), typeof(AdminGuard),
    ];

    private static IEnumerable<(string Name, byte[] Bytes)> Samples => Operations
        .GroupBy(operation => operation.Kind)
        .SelectMany(kind => kind.Select((operation, i) => ($"{kind.Key}-{i + 1}", Request.Encode(operation))))
        .Concat([("with-key", Request.Encode(Plain, "once"u8)), ("with-epoch", Request.Encode(Plain, epoch: 2))]);

    [Fact]
    public void Every_kind_of_operation_has_a_sample() =>
        Enum.GetValues<OperationKind>().Except(Operations.Select(operation => operation.Kind)).ShouldBeEmpty();

    [Fact]
    public void Operations_are_written_as_released_programs_read_them() => Samples.ShouldBeRecordedIn(Fixture);

    /// <summary>Records compare their bytes and lists by reference, so this test compares the encodings.</summary>
    [Fact]
    public void Recorded_operations_keep_their_meaning()
    {
        Dictionary<string, byte[]> recorded = Releases.Recorded(Fixture);
        foreach ((string name, byte[] expected) in Samples)
        {
            Request read = RequestList.Read((byte[])[(byte)recorded[name].Length, .. recorded[name]]).Single();

            Request.Encode(read.ReadOperation(), read.Key.Span, read.Epoch).ShouldBe(expected, name);
        }
    }

    [Fact]
    public void Stored_enumerations_keep_their_numbers() => Numbered
        .SelectMany(type => Enum.GetValues(type).Cast<Enum>())
        .Select(value => ($"{value.GetType().Name}.{value}", new[] { Convert.ToByte(value, CultureInfo.InvariantCulture) }))
        .ShouldBeRecordedIn("numbers.txt");
}
