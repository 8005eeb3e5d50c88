using System.Collections.Concurrent;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Publishes;
using RaftMQ.Queues.Tests.Streams;
using RaftMQ.Queues.Tests.Users;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Counts the situations that random histories reach. A rule that no history reaches is not tested.</summary>
internal sealed class Reached
{
    public const string KeyCollision = "key collision";
    private const int MessagesOfOnePage = 64;

    /// <summary>
    /// These refusals need a thousand operations; see <see cref="RareHistoryTests"/> and <see cref="LargeTransactionTests"/>.
    /// </summary>
    private static readonly Refusal[] TestedAlone =
        [Refusal.TooManyVirtualHosts, Refusal.TooManyReceipts, Refusal.TooManyRoutedMessages];

    public ConcurrentDictionary<string, int> Counts { get; } = new();

    /// <summary>
    /// The model has no restores, and of the users only what MQTT needs.
    /// See <see cref="AccountChangesTests"/> and <see cref="StreamViewTests"/>. Only old logs have
    /// <see cref="RouteDeadLetters"/>; see <see cref="RecordedLogTests"/>.
    /// </summary>
    private static OperationKind[] NotInModel =>
    [
        OperationKind.SkipIds, OperationKind.RecordImport, OperationKind.RouteDeadLetters,
        OperationKind.DeleteUser, OperationKind.SetPermission, OperationKind.DeletePermission,
        OperationKind.DeleteTopicPermission, OperationKind.AddToken, OperationKind.DeleteToken,
    ];

    private static Refusal[] RefusalsOfUsers =>
        [Refusal.NoSuchUser, Refusal.UserExists, Refusal.NoSuchToken, Refusal.TooManyAccounts, Refusal.LastAdmin];

    /// <summary>The required situations that were not reached.</summary>
    public IEnumerable<string> Missing() => Required.Except(Counts.Keys);

    public static IReadOnlyList<string> Required { get; } =
    [
        .. Enum.GetValues<Refusal>().Except(TestedAlone).Except(RefusalsOfUsers).Select(refusal => $"{refusal}"),
        .. Enum.GetValues<OperationKind>().Except(NotInModel).Select(kind => $"{kind} done"),
        .. Enum.GetValues<OperationKind>().Where(kind => OperationTraits.Of(kind).MayHaveKey)
            .Select(kind => $"{kind} duplicate"),
        .. Enum.GetValues<SettleOutcome>()
            .SelectMany(_ => Enum.GetValues<SettleResult>(), (outcome, result) => $"{outcome} {result}"),
        .. Enum.GetValues<DeathReason>().Select(reason => $"dead letter: {reason}"),
        .. Enum.GetValues<ExchangeType>().Select(type => $"through {type}"),
        .. ResourceRow.OfEngine.SelectMany(row => (string[])[$"{row.Resource} VirtualHost", $"{row.Resource} Cluster"]),
        "Bytes VirtualHostShare", "Messages VirtualHostShare",
        "switches a setting on for a publish",
        "leaves remains", "DeleteVirtualHost deletes", "DeleteVirtualHost ends a virtual host", "AdvanceTime ends a virtual host",
        "QueueFull MaxMessages", "QueueFull MaxBytes", "MessageTooLarge MaxBytes",
        "PurgeQueue continued", "RedriveQueue continued", "to source continued", "returned to its source",
        "AdvanceTime deletes", "Cancel deletes", "EndSession deletes", "EndRun deletes", "outlives a broken connection",
        "Publish drops", "Settle drops", "ChangeQueue drops", "SetPolicy drops", "AdvanceTime drops",
        "Publish sends a dead letter", "Receive sends a dead letter", "Settle sends a dead letter",
        "Transaction sends a dead letter", "AdvanceTime sends a dead letter",
        "parks a dead letter: no queue", "parks a dead letter: a cycle", "parks a dead letter: a full queue",
        "parks a dead letter: too much work", "postpones a dead letter: no space", "postpones a dead letter: no work left",
        "postpones a dead letter: no headers", "drops a parked message",
        "ForwardDeadLetters sends a dead letter", "ForwardDeadLetters routes a due message: Sent",
        "drops a dead letter: no queue", "drops a dead letter: a cycle", "drops a dead letter: a full queue",
        "keeps a dead letter: no queue", "keeps a dead letter: a full queue", "keeps a copy for a full queue",
        "makes a dead letter of a refused message", "past a full queue",
        "queues a dead letter", "retries a dead letter", "is followed by a cut",
        "several deaths", "died twice for the same reason", "to several queues", "knows the id in some queues",
        "chooses by ConsistentHash", "chooses by ConsistentHash with properties", "chooses by ModulusHash",
        "uses an alternate exchange", "deletes an exchange with its last binding",
        "Settle activates", "AdvanceTime activates", "PurgeQueue activates", "Receive activates", "evicts a blocked message",
        "RedriveQueue joins a free group", "Publish appends to a stream", "Settle appends to a stream",
        "ChangeMessage does Delete", "ChangeMessage does Redrive", "ChangeMessage does Move", "ChangeMessage activates",
        .. ((string[])["Sent", "Refused", "TargetGone", "Unroutable", "Duplicate", "NeedsHeaders", "NoSpace", "NoWorkLeft"])
            .Select(outcome => $"routes a due message: {outcome}"),
        "Publish delays in an exchange", "Transaction delays in an exchange", "ForwardDeadLetters delays in an exchange",
        "keeps a due message for a full queue", "makes a message due", "deletes waiting messages", "leaves waiting messages",
        "waits in a pool", "passes a turn in a pool", "Settle calls a waiting consumer", "SharePrefetch calls a waiting consumer",
        "fetches a due message", "fetches a dead letter", "Receive fetches a due message", "Receive fetches a dead letter",
        "replaces in Ordinary", "replaces in an exchange", "replaces in Retained", "replaces in Session",
        "Transaction replaces in Ordinary", "resumes a session", "replaces Session", "replaces Ordinary", "ends a former owner",
        "returns a message to a session", "knows the packet id", "Transaction knows the packet id", "opens an outgoing id",
        "ClaimQueue removes a will", "SettlePackets removes a will", "AdvanceTime gives a will its deadline", "retains a will",
        "forbids a will",
        .. ((string[])["ClaimQueue", "EndSession", "OpenRun"]).Select(kind => $"{kind} routes a due message: Sent"),
        "ChangeFilter ends a shared subscription", "AdvanceTime ends a shared subscription",
        "copies a retained message", "stops copying", "stops scanning", "copies a retained message before it is replaced",
        "omits a recipient", "omits a forbidden topic", "passes a message on",
        "imports to Ordinary", "imports to Retained", "imports to a stream", "imports to an exchange", "skips an import",
        "refuses an import", "removes an exported message",
        .. ((string[])["Ordinary", "Session", "SharedSubscription"]).Select(role => $"imports a Ready message to {role}"),
        "leases a message", "releases a leased message", "removes a leased message",
        .. Enum.GetValues<SessionStep>().Select(step => $"ImportSession does {step}"),
        "imports a scan", "begins an imported scan",
        "ImportSession deletes", "RemoveSession deletes", "RemoveSession removes an exported message",
        .. Enum.GetValues<TrashCause>().Select(cause => $"trashes: {cause}, Kept"),
        "trashes: Purged, Evicted", "trashes: SettingsChanged, NotTaken", "AdvanceTime trashes: QueueDeleted, Kept",
        "restores in Ordinary", "restores to Ordinary", "restores in a stream", "restores to a stream", "restores to an exchange",
        "restores to Retained", "restores no replaced retained message", "evicts from the trash", "ends an entry of the trash",
        "adds notes", "merges notes", "Transaction adds notes", "drains messages", "drains nothing",
        "alone", "redelivered", "to a receive", "to a consumer", "several pages", "skipped", "returned to a full queue",
    ];

    public void Count(ModelResults? results, Comparison comparison)
    {
        for (int i = 0; i < results?.Requests.Count; i++)
        {
            Count(results.Operations[i], results.Requests[i], results, comparison.Model);
        }

        results?.Events.ToList().ForEach(what => Add(what));
        foreach (ModelDelivery delivery in results?.Deliveries ?? [])
        {
            Add(Holder.IsReceive(delivery.Message.Holder) ? "to a receive" : "to a consumer");
            Add("alone", delivery.Message.IsAlone);
            Add("redelivered", delivery.Message.IsRedelivered);
            Count(delivery.Message.Origin?.Deaths ?? []);
        }

        Add(KeyCollision, comparison.HasKeyCollision);
        Add("skipped", results?.IsSkipped == true);
        Add("returned to a full queue", comparison.Model.Queues.Exists(queue =>
            queue.Settings.Overflow == QueueOverflow.Reject && queue.Waiting.Count() > queue.Settings.MaxMessages));
        Add("several pages", comparison.Model.Queues.Exists(queue => queue.Messages.Count > MessagesOfOnePage));
    }

    private void Count(IOperation operation, RequestResult result, ModelResults results, ModelEngine model)
    {
        Add($"{result.Refusal}");
        Add($"{operation.Kind} done", result.Refusal == Refusal.None && !result.IsDuplicate);
        Add($"{result.Refusal} {result.Setting}", result.Setting != QueueSetting.None);
        Add($"{result.Resource} {result.Scope}", result.Refusal == Refusal.LimitReached);
        Add($"{operation.Kind} duplicate", result.IsDuplicate);
        Add($"{operation.Kind} continued", result is { Kind: ResultKind.Purged, Purged.IsComplete: false });
        if (operation is RedriveQueue { ToSource: true })
        {
            Add("returned to its source", result.Purged.Messages > 0);
            Add("to source continued", result.Purged.ContinueFrom != 0);
        }

        if (operation is Publish publish && result.Published.QueueCount > 0)
        {
            Add("to several queues", result.Published.QueueCount > 1);
            Add("past a full queue", result.FullQueue is not null);
            var exchange = new Utf8Text(publish.Content.Exchange);
            Add($"through {model.Exchanges.Find(publish.VirtualHost, exchange)?.Settings.Type}");
        }

        if (operation is Settle settle && result.Refusal == Refusal.None)
        {
            results.Settled.Take(result.Settled.Receipts).ToList().ForEach(one => Add($"{settle.Outcome} {one}"));
        }
    }

    private void Count(IReadOnlyList<Death> deaths)
    {
        deaths.ToList().ForEach(death => Add($"dead letter: {death.Reason}"));
        Add("several deaths", deaths.Count > 1);
        Add("died twice for the same reason", deaths.Any(death => death.Count > 1));
    }

    private void Add(string what, bool happened = true)
    {
        if (happened)
        {
            Counts.AddOrUpdate(what, 1, (_, count) => count + 1);
        }
    }
}
