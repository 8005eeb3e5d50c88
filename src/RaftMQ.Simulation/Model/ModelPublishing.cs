using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// A change in the number and size of messages that is not applied yet, but that a space check must
/// include. If <c>Queue</c> is null, it counts only for the shared limits. <c>BodyBytes</c> count for those.
/// </summary>
internal readonly record struct ModelChange(ModelQueue? Queue, int Messages, long Bytes, long BodyBytes);

/// <summary>The part of the reference model that checks and stores published messages.</summary>
internal sealed class ModelPublishing(ModelEngine engine)
{
    /// <summary>The message ids that queues remember for deduplication.</summary>
    public ModelKeys Ids { get; } = new(engine, Resource.DeduplicationIds);

    public RequestResult Do(Publish publish)
    {
        RequestResult check = Check(publish, []);
        return check.Refusal == Refusal.None ? Store(publish) : check;
    }

    /// <summary>
    /// Checks whether a publish is refused. If it is accepted, adds its changes to <paramref
    /// name="changes"/>.
    /// </summary>
    /// <param name="publish">The publish.</param>
    /// <param name="changes">The changes of earlier operations in the same transaction.</param>
    /// <param name="place">The index of the publish among the transaction's operations.</param>
    public RequestResult Check(Publish publish, List<ModelChange> changes, int place = 0)
    {
        int length = publish.Content.EncodedBytes;
        var exchangeName = new Utf8Text(publish.Content.Exchange);
        ModelExchange? exchange = engine.Exchanges.Find(publish.VirtualHost, exchangeName);
        ModelQueue[] all = Route(publish);
        ModelQueue[] queues = [.. all.Where(queue => FindId(queue, publish) is null)];
        int newIds = queues.Count(queue => Deduplicates(queue, publish));
        (Refusal refusal, long limit) =
            publish.Content.Body.Length > engine.Limits.MaxMessageBytes ? (Refusal.MessageTooLarge, engine.Limits.MaxMessageBytes)
            : !engine.Exchanges.HasVirtualHost(publish.VirtualHost) ? (Refusal.NoSuchVirtualHost, 0)
            : exchange is null && !exchangeName.IsEmpty ? (Refusal.NoSuchExchange, 0)
            : exchange?.Settings.IsInternal == true ? (Refusal.InternalExchange, 0)
            : all.Length == 0 && publish.MustRoute ? (Refusal.NoRoute, 0)
            : (Refusal.None, 0L);
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal, Limit = limit };
        }

        RequestResult space = newIds > 0 && Ids.Check(publish.VirtualHost, newIds, place) is { Refusal: not Refusal.None } full
            ? full
            : CheckSpace(queues, length, changes);
        if (space.Refusal == Refusal.None)
        {
            changes.AddRange(queues.Select(queue => new ModelChange(queue, 1, length, queue == queues[0] ? length : 0)));
        }

        return space;
    }

    /// <summary>Stores a message in each target queue in which it is not a duplicate.</summary>
    public RequestResult Store(Publish publish)
    {
        MessageContent content = publish.Content;
        MessageId id = IdOf(publish);
        ModelQueue[] all = Route(publish);
        ModelQueue[] queues = [.. all.Where(queue => FindId(queue, publish) is null)];
        if (queues.Length == 0 && all.Length > 0)
        {
            return new RequestResult { IsDuplicate = true, Message = FindId(all[0], publish)!.Result.Message };
        }

        if (queues.Length < all.Length)
        {
            engine.Record("knows the id in some queues");
        }

        long publishedMs = engine.NowMs + publish.DelayMs;
        foreach (ModelQueue queue in queues)
        {
            if (Deduplicates(queue, publish))
            {
                Ids.Add(new ModelKey(
                    NameOf(queue, publish), publish.VirtualHost, engine.NowMs, queue.Settings.DeduplicationWindowMs)
                { Result = new RequestResult { Message = id } });
            }

            queue.Add(publish.Priority, new ModelMessage
            {
                Id = id,
                Length = (uint)content.EncodedBytes,
                IsShared = queues.Length > 1,
                PublishedMs = publishedMs,
                ExpiresMs = publishedMs + publish.TimeToLiveMs ?? 0,
                Holder = publish.DelayMs > 0 ? Holder.Delayed : 0,
                UntilMs = publish.DelayMs > 0 ? publishedMs : 0,
                Origin = content.Exchange.IsEmpty ? null
                    : new ModelOrigin(new Utf8Text(content.Exchange), new Utf8Text(content.RoutingKey)),
            });
        }

        return new RequestResult { Message = id, Count = queues.Length };
    }

    /// <summary>Checks that one more message fits into each of the queues. Returns the refusal if it does not.</summary>
    public static RequestResult CheckQueues(IReadOnlyList<ModelQueue> queues, long length, IReadOnlyList<ModelChange> changes) =>
        queues.Select(queue => CheckSpace(queue, length, changes)).FirstOrDefault(result => result.Refusal != Refusal.None);

    /// <summary>Checks the queues, and then that the virtual host may have all copies and one body more.</summary>
    private RequestResult CheckSpace(ModelQueue[] queues, long length, IReadOnlyList<ModelChange> changes) =>
        queues.Length == 0 ? default : Array.Find(
            [
                CheckQueues(queues, length, changes),
                engine.Shared.Check(
                    queues[0].Name.VirtualHost, Resource.Messages, changes.Sum(change => change.Messages) + queues.Length),
                engine.Shared.Check(queues[0].Name.VirtualHost, Resource.Bytes, changes.Sum(change => change.BodyBytes) + length),
            ],
            result => result.Refusal != Refusal.None);

    private static RequestResult CheckSpace(ModelQueue queue, long length, IReadOnlyList<ModelChange> changes)
    {
        QueueSettings settings = queue.Settings;
        bool rejects = settings.Overflow == QueueOverflow.Reject;
        ModelChange[] own = [.. changes.Where(change => change.Queue == queue)];
        long messages = queue.Waiting.Count() + own.Sum(change => change.Messages) + 1;
        long bytes = queue.Waiting.Sum(message => message.Length) + own.Sum(change => change.Bytes) + length;
        (Refusal refusal, QueueSetting setting) =
            length > settings.MaxBytes ? (Refusal.MessageTooLarge, QueueSetting.MaxBytes)
            : rejects && messages > settings.MaxMessages ? (Refusal.QueueFull, QueueSetting.MaxMessages)
            : rejects && bytes > settings.MaxBytes ? (Refusal.QueueFull, QueueSetting.MaxBytes)
            : default;
        return refusal == Refusal.None ? default : new RequestResult
        {
            Refusal = refusal,
            Setting = setting,
            Limit = settings[setting]!.Value,
            FullQueue = queue.Name.ToString(),
        };
    }

    public MessageId IdOf(Publish publish) => new(engine.Index, (uint)publish.Content.Offset);

    private static bool Deduplicates(ModelQueue queue, Publish publish) =>
        queue.Settings.DeduplicationWindowMs > 0 && !publish.Id.IsEmpty;

    private static string NameOf(ModelQueue queue, Publish publish) => $"{queue.Number} {Convert.ToHexString(publish.Id.Span)}";

    private ModelKey? FindId(ModelQueue queue, Publish publish) =>
        Deduplicates(queue, publish) ? Ids.Find(NameOf(queue, publish), engine.NowMs) : null;

    public ModelQueue[] Route(Publish publish)
    {
        MessageContent content = publish.Content;
        MessageProperties.TryRead(content.Properties, out MessageProperties properties);
        return engine.Exchanges.Route(
            publish.VirtualHost, new Utf8Text(content.Exchange), new Utf8Text(content.RoutingKey), properties.Headers ?? default);
    }
}
