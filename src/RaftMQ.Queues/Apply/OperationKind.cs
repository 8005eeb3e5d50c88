namespace RaftMQ.Queues.Apply;

/// <summary>The operations. The numbers are part of the log format.</summary>
public enum OperationKind : byte
{
    Publish = 1,
    Receive = 2,
    Settle = 3,
    Subscribe = 4,
    SetPrefetch = 5,
    Cancel = 6,
    EndSession = 7,
    OpenRun = 8,
    EndRun = 9,
    AdvanceTime = 10,
    DeclareQueue = 11,
    ChangeQueue = 12,
    DeleteQueue = 13,
    PurgeQueue = 14,
    RedriveQueue = 15,
    ChangeLimits = 16,
    Transaction = 17,
    DeclareExchange = 18,
    DeleteExchange = 19,
    Bind = 20,
    CreateVirtualHost = 21,
    DeleteVirtualHost = 22,
    SetPolicy = 23,
    DeletePolicy = 24,
    SetUser = 25,
    DeleteUser = 26,
    SetPermission = 27,
    DeletePermission = 28,
    AddToken = 29,
    DeleteToken = 30,
    ChangeVirtualHostLimits = 31,
    RouteDeadLetters = 32,
    SetTopicPermission = 33,
    DeleteTopicPermission = 34,
    StoreOffset = 35,
    ChangeMessage = 36,
    PauseQueue = 37,
    SkipIds = 38,
    MuteWarnings = 39,
    ForwardDeadLetters = 40,
    SharePrefetch = 41,
    ClaimQueue = 42,
    ChangeFilter = 43,
    CopyRetained = 44,
    SettlePackets = 45,
    ImportMessages = 46,
    RemoveExported = 47,
    ScanRetained = 48,
    LeaseMessages = 49,
    ImportSession = 50,
    RemoveSession = 51,
    ReportLostResults = 52,
    RestoreTrash = 53,
    EraseTrash = 54,
    RecordImport = 55,
}

/// <summary>
/// Maps the kind in a log entry to the type of the operation. Only <see cref="ReadBoxed"/> allocates an object for the operation.
/// </summary>
internal abstract class OperationType(OperationTraits traits)
{
    private static readonly OperationType?[] ByKind = [.. Enumerable.Range(0, byte.MaxValue + 1)
        .Select(number => Enum.IsDefined((OperationKind)number) ? Create((OperationKind)number) : null)];

    public OperationTraits Traits { get; } = traits;

    /// <summary>Returns the type for a kind, or null if this program does not know the kind.</summary>
    public static OperationType? Find(OperationKind kind) => ByKind[(byte)kind];

    public static T Read<T>(ref PayloadReader reader)
        where T : struct, IOperation<T> => T.Read(ref reader);

    /// <summary>Validates an encoded operation, and discards the decoded value.</summary>
    public abstract void Check(ref PayloadReader reader);

    public abstract IOperation ReadBoxed(PayloadReader reader);

    public abstract uint ReadChargedVirtualHost(PayloadReader reader);

    public abstract RequestResult Execute(PayloadReader reader, RequestRules rules);

#pragma warning disable CS8524 // Only named kinds come here. Without a default, a missing kind is a compiler error.
    private static OperationType Create(OperationKind kind) => kind switch
    {
        OperationKind.Publish => new Of<Publish>(),
        OperationKind.Receive => new Of<Receive>(),
        OperationKind.Settle => new Of<Settle>(),
        OperationKind.Subscribe => new Of<Subscribe>(),
        OperationKind.SetPrefetch => new Of<SetPrefetch>(),
        OperationKind.Cancel => new Of<Cancel>(),
        OperationKind.EndSession => new Of<EndSession>(),
        OperationKind.OpenRun => new Of<OpenRun>(),
        OperationKind.EndRun => new Of<EndRun>(),
        OperationKind.AdvanceTime => new Of<AdvanceTime>(),
        OperationKind.DeclareQueue => new Of<DeclareQueue>(),
        OperationKind.ChangeQueue => new Of<ChangeQueue>(),
        OperationKind.DeleteQueue => new Of<DeleteQueue>(),
        OperationKind.PurgeQueue => new Of<PurgeQueue>(),
        OperationKind.RedriveQueue => new Of<RedriveQueue>(),
        OperationKind.ChangeLimits => new Of<ChangeLimits>(),
        OperationKind.Transaction => new Of<Transaction>(),
        OperationKind.DeclareExchange => new Of<DeclareExchange>(),
        OperationKind.DeleteExchange => new Of<DeleteExchange>(),
        OperationKind.Bind => new Of<Bind>(),
        OperationKind.CreateVirtualHost => new Of<CreateVirtualHost>(),
        OperationKind.DeleteVirtualHost => new Of<DeleteVirtualHost>(),
        OperationKind.SetPolicy => new Of<SetPolicy>(),
        OperationKind.DeletePolicy => new Of<DeletePolicy>(),
        OperationKind.SetUser => new Of<SetUser>(),
        OperationKind.DeleteUser => new Of<DeleteUser>(),
        OperationKind.SetPermission => new Of<SetPermission>(),
        OperationKind.DeletePermission => new Of<DeletePermission>(),
        OperationKind.AddToken => new Of<AddToken>(),
        OperationKind.DeleteToken => new Of<DeleteToken>(),
        OperationKind.ChangeVirtualHostLimits => new Of<ChangeVirtualHostLimits>(),
        OperationKind.RouteDeadLetters => new Of<RouteDeadLetters>(),
        OperationKind.SetTopicPermission => new Of<SetTopicPermission>(),
        OperationKind.DeleteTopicPermission => new Of<DeleteTopicPermission>(),
        OperationKind.StoreOffset => new Of<StoreOffset>(),
        OperationKind.ChangeMessage => new Of<ChangeMessage>(),
        OperationKind.PauseQueue => new Of<PauseQueue>(),
        OperationKind.SkipIds => new Of<SkipIds>(),
        OperationKind.MuteWarnings => new Of<MuteWarnings>(),
        OperationKind.ForwardDeadLetters => new Of<ForwardDeadLetters>(),
        OperationKind.SharePrefetch => new Of<SharePrefetch>(),
        OperationKind.ClaimQueue => new Of<ClaimQueue>(),
        OperationKind.ChangeFilter => new Of<ChangeFilter>(),
        OperationKind.CopyRetained => new Of<CopyRetained>(),
        OperationKind.ScanRetained => new Of<ScanRetained>(),
        OperationKind.SettlePackets => new Of<SettlePackets>(),
        OperationKind.ImportMessages => new Of<ImportMessages>(),
        OperationKind.RemoveExported => new Of<RemoveExported>(),
        OperationKind.LeaseMessages => new Of<LeaseMessages>(),
        OperationKind.ImportSession => new Of<ImportSession>(),
        OperationKind.RemoveSession => new Of<RemoveSession>(),
        OperationKind.ReportLostResults => new Of<ReportLostResults>(),
        OperationKind.RestoreTrash => new Of<RestoreTrash>(),
        OperationKind.EraseTrash => new Of<EraseTrash>(),
        OperationKind.RecordImport => new Of<RecordImport>(),
    };
#pragma warning restore CS8524

    private sealed class Of<T>() : OperationType(T.Traits)
        where T : struct, IOperation<T>
    {
        public override void Check(ref PayloadReader reader) => T.Read(ref reader);

        public override IOperation ReadBoxed(PayloadReader reader) => T.Read(ref reader);

        public override uint ReadChargedVirtualHost(PayloadReader reader) => T.Read(ref reader).ChargedVirtualHost;

        public override RequestResult Execute(PayloadReader reader, RequestRules rules) => T.Read(ref reader).Execute(rules);
    }
}
