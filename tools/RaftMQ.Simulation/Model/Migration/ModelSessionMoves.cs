using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;

namespace RaftMQ.Simulation.Model;

/// <summary>The MQTT sessions that come from another cluster, or have gone there.</summary>
internal sealed class ModelSessionMoves(ModelEngine engine)
{
    private static RequestResult Done => new() { SessionImported = default };

    public static bool IsImporting(ModelQueue queue) => queue is { Owner: 0, Claim.ExpiryMs: 0 };

    public RequestResult Do(ImportSession import)
    {
        ModelQueue? queue = engine.Find(import.Queue);
        bool hasBookmark = queue?.Offsets.ContainsKey(import.Bookmark) == true;
        Refusal refusal = import.Step switch
        {
            _ when !import.Queue.IsValid => Refusal.InvalidName,
            _ when !engine.Exchanges.HasVirtualHost(import.Queue.VirtualHost) => Refusal.NoSuchVirtualHost,
            SessionStep.Begin when queue is null => LockedUnless($"{import.Queue}" != MqttQueues.Retained),
            _ when queue is null => Refusal.NoSuchQueue,
            SessionStep.Begin => LockedUnless(IsImporting(queue)),
            SessionStep.Add or SessionStep.Complete => LockedUnless(IsImporting(queue) && hasBookmark),
            SessionStep.Merge =>
                LockedUnless(queue.Claim is not null && !IsImporting(queue) && queue.OwningUser == import.Session.User),
            SessionStep.Cancel => LockedUnless(queue.Claim is not null),
            _ => LockedUnless(queue.Claim is not null && !IsImporting(queue)),
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        engine.Record($"does {import.Step}");
        return import.Step switch
        {
            SessionStep.Begin => hasBookmark ? Done : Begin(import, queue),
            SessionStep.Add => Add(queue!, import.Session),
            SessionStep.Complete => Complete(queue!, import),
            SessionStep.Merge => SetBookmark(queue!, import.Bookmark, queue!.Offsets.GetValueOrDefault(import.Bookmark)),
            SessionStep.Cancel => hasBookmark && !queue!.HadSubscriber ? Cancel(queue) : Done,
            _ => Forget(queue!, import.Bookmark),
        };

        static Refusal LockedUnless(bool isAllowed) => isAllowed ? Refusal.None : Refusal.Locked;
    }

    public RequestResult Do(RemoveSession removal)
    {
        if (engine.Find(removal.Queue) is not { Claim: not null } session || session.Id != removal.Version.QueueId)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        if (session.Owner != 0 || session.Claims != removal.Version.Claims)
        {
            return new RequestResult { Refusal = Refusal.InUse };
        }

        int count = new ModelImports(engine).Remove(session, removal.Handles);
        bool keepsSharedMessages = SharedQueuesOf(session).Any(shared => engine.Find(shared) is { Messages.Count: > 0 }
            && engine.Queues.Count(other => other.Claim is not null && SharedQueuesOf(other).Contains(shared)) == 1);
        if (removal.Deletes && session.Messages.Count == 0 && !keepsSharedMessages)
        {
            engine.Sessions.RemoveWillUnlessDue(session);
            engine.QueueChanges.Delete(session);
        }
        else
        {
            engine.MarkChanged(session);
        }

        return new RequestResult { ExportedRemoved = new(session.Id, count) };
    }

    private IEnumerable<QueueName> SharedQueuesOf(ModelQueue session) =>
        engine.Filters.Of(session).Select(each => ModelFilters.SharedQueueOf(session, each.Filter)).OfType<QueueName>();

    private RequestResult Begin(ImportSession import, ModelQueue? former)
    {
        (uint host, ExportedSession exported) = (import.Queue.VirtualHost, import.Session);
        foreach (Resource resource in former is null ? [Resource.Queues, Resource.Offsets] : Array.Empty<Resource>())
        {
            if (engine.Shared.Check(host, resource, 1) is { IsRefused: true } refused)
            {
                return refused;
            }
        }

        if (former is not null)
        {
            engine.QueueChanges.Delete(former);
        }

        QueueDeclaration declaration = MqttQueues.DeclarationOfStored(exported.MaxMessages, engine.Features);
        var declare = new DeclareQueue(import.Queue, declaration) { OwningUser = exported.User };
        ModelQueue session = engine.QueueChanges.Add(engine.QueueChanges.New(declare, QueueRole.Session));
        session.Layers = session.Layers.With(new SettingChanges().Set(QueueSetting.ExpiresUnusedMs, exported.ExpiryMs));
        session.UsedMs = engine.NowMs;
        session.Claim!.LastReturned = exported.FirstUnsent == 0 ? 0 : Position.Of(0, exported.FirstUnsent) - 1;
        session.Claim.NeedsAccount = exported.IsOfStoredUser;
        session.Offsets[import.Bookmark] = 0;
        engine.MarkChanged(session);
        return Done;
    }

    private RequestResult Add(ModelQueue session, ExportedSession exported)
    {
        int count = 0;
        foreach (SessionFilter filter in exported.Filters.TakeWhile(_ => !engine.MayLackMemoryAfterFilters(count)))
        {
            bool isNew = engine.Filters.Of(session).All(each => each.Filter.Text != filter.Text);
            if (isNew && engine.Filters.Add(session, filter, isNew) is { IsRefused: true } refused)
            {
                return count == 0 ? refused : new RequestResult { SessionImported = new(count) };
            }

            session.NextSequence = Math.Max(session.NextSequence, exported.NextSequence);
            engine.MarkChanged(session);
            count++;
            if (ModelFilters.SharedQueueOf(session, filter) is not null)
            {
                break;
            }
        }

        foreach ((Utf8Text filter, Utf8Text from) in exported.Scans)
        {
            if (engine.Filters.Of(session).Any(each => each.Filter.Text == filter && !each.Filter.IsShared)
                && !session.Claim!.Scans.Exists(scan => scan.Filter == $"{filter}"))
            {
                engine.Record("imports a scan");
                session.Claim.Scans.Add(
                    new($"{filter}", Source: null, Below: 0) { From = $"{from}", NextSequence = session.NextSequence++ });
            }
        }

        session.Claim!.Unreleased.UnionWith(exported.UnreleasedIds);
        session.Claim.Uncompleted.UnionWith(exported.UncompletedIds);
        engine.MarkChanged(session);
        return new RequestResult { SessionImported = new(count) };
    }

    private RequestResult Complete(ModelQueue session, ImportSession import)
    {
        session.NextSequence = Math.Max(session.NextSequence, import.Session.NextSequence);
        session.Claim!.ExpiryMs = session.Settings.ExpiresUnusedMs;
        return SetBookmark(session, import.Session.Bookmark, session.Offsets[import.Bookmark]);
    }

    private RequestResult SetBookmark(ModelQueue session, Utf8Text bookmark, long nextSequence)
    {
        RequestResult refused = engine.Shared.Check(session.Name.VirtualHost, Resource.Offsets, 1 - session.Offsets.Count);
        if (refused.IsRefused)
        {
            return refused;
        }

        session.Offsets.Clear();
        session.Offsets[bookmark] = nextSequence;
        engine.MarkChanged(session);
        return Done;
    }

    private RequestResult Cancel(ModelQueue session)
    {
        engine.QueueChanges.Delete(session);
        return new RequestResult { SessionImported = new(IsDeleted: true) };
    }

    private RequestResult Forget(ModelQueue session, Utf8Text bookmark)
    {
        session.Offsets.Remove(bookmark);
        engine.MarkChanged(session);
        return Done;
    }
}
