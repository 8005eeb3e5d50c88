using RaftMQ.Queues.Operations;

namespace RaftMQ.Queues.Entries;

/// <summary>Reads operations by their kind.</summary>
internal static class OperationFormat
{
    /// <summary>
    /// Whether it belongs to no run, so that it must stand alone in an entry of run 0.
    /// </summary>
    public static bool MustStandAlone(OperationKind kind) =>
        kind is OperationKind.OpenRun or OperationKind.EndRun or OperationKind.AdvanceTime or OperationKind.RouteDeadLetters;

    /// <summary>
    /// Whether it may stand alone in an entry of run 0. The first entry of a cluster sets its
    /// limits, and then there is no run yet.
    /// </summary>
    public static bool MayStandAlone(OperationKind kind) => MustStandAlone(kind) || kind == OperationKind.ChangeLimits;

    /// <summary>
    /// Whether a request with it may have a key. The others are harmless when they are repeated.
    /// </summary>
    public static bool MayHaveKey(OperationKind kind) =>
        kind
            is OperationKind.Publish
                or OperationKind.Take
                or OperationKind.Settle
                or OperationKind.DeclareQueue
                or OperationKind.ChangeQueue
                or OperationKind.DeleteQueue
                or OperationKind.PurgeQueue
                or OperationKind.RedriveQueue
                or OperationKind.DeclareExchange
                or OperationKind.DeleteExchange
                or OperationKind.Bind
                or OperationKind.CreateVirtualHost
                or OperationKind.DeleteVirtualHost
                or OperationKind.SetPolicy
                or OperationKind.DeletePolicy
                or OperationKind.Transaction;

    /// <summary>Checks one operation without keeping it.</summary>
    public static void Check(OperationKind kind, ref PayloadReader reader)
    {
        switch (kind)
        {
            case OperationKind.Publish:
                Publish.Read(ref reader);
                break;
            case OperationKind.Take:
                Take.Read(ref reader);
                break;
            case OperationKind.Settle:
                Settle.Read(ref reader);
                break;
            default:
                reader.Require(Read(kind, ref reader) is not null);
                break;
        }
    }

    /// <summary>Reads one operation; null if there is no such kind.</summary>
    public static IOperation? Read(OperationKind kind, ref PayloadReader reader) => kind switch
    {
        OperationKind.Publish => Publish.Read(ref reader),
        OperationKind.Take => Take.Read(ref reader),
        OperationKind.Settle => Settle.Read(ref reader),
        OperationKind.Subscribe => Subscribe.Read(ref reader),
        OperationKind.Credit => Credit.Read(ref reader),
        OperationKind.Cancel => Cancel.Read(ref reader),
        OperationKind.EndSession => EndSession.Read(ref reader),
        OperationKind.OpenRun => OpenRun.Read(ref reader),
        OperationKind.EndRun => EndRun.Read(ref reader),
        OperationKind.AdvanceTime => default(AdvanceTime),
        OperationKind.RouteDeadLetters => RouteDeadLetters.Read(ref reader),
        OperationKind.DeclareQueue => DeclareQueue.Read(ref reader),
        OperationKind.ChangeQueue => ChangeQueue.Read(ref reader),
        OperationKind.DeleteQueue => DeleteQueue.Read(ref reader),
        OperationKind.PurgeQueue => PurgeQueue.Read(ref reader),
        OperationKind.RedriveQueue => RedriveQueue.Read(ref reader),
        OperationKind.ChangeLimits => ChangeLimits.Read(ref reader),
        OperationKind.Transaction => Transaction.Read(ref reader),
        OperationKind.DeclareExchange => DeclareExchange.Read(ref reader),
        OperationKind.DeleteExchange => DeleteExchange.Read(ref reader),
        OperationKind.Bind => Bind.Read(ref reader),
        OperationKind.CreateVirtualHost => CreateVirtualHost.Read(ref reader),
        OperationKind.DeleteVirtualHost => DeleteVirtualHost.Read(ref reader),
        OperationKind.SetPolicy => SetPolicy.Read(ref reader),
        OperationKind.DeletePolicy => DeletePolicy.Read(ref reader),
        OperationKind.SetUser => SetUser.Read(ref reader),
        OperationKind.DeleteUser => DeleteUser.Read(ref reader),
        OperationKind.SetPermission => SetPermission.Read(ref reader),
        OperationKind.DeletePermission => DeletePermission.Read(ref reader),
        OperationKind.AddToken => AddToken.Read(ref reader),
        OperationKind.DeleteToken => DeleteToken.Read(ref reader),
        OperationKind.ChangeVirtualHostLimits => ChangeVirtualHostLimits.Read(ref reader),
        _ => null,
    };
}
