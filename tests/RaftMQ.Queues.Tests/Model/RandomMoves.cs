using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Makes the requests that move ready messages and MQTT sessions between clusters.</summary>
internal sealed class RandomMoves(RandomChoices random, RandomTopology topology, ModelEngine model)
{
    private static readonly string[] Filters = ["#", "#", "a", "a/+", "$share/g/#", "$share/g/#", "$share/h/a/+"];

    /// <param name="nextMessage">Makes a message for a queue.</param>
    public IOperation Next(QueueName any, bool hasMqtt, Func<QueueName, ExportedMessage> nextMessage)
    {
        if (hasMqtt && !random.OneIn(4))
        {
            return NextOfSession(any, nextMessage);
        }

        List<ModelQueue> queues = model.Queues.FindAll(each => !each.Name.IsOfExchange);
        ModelQueue? queue = queues.Count == 0 || random.OneIn(10) ? null : random.Pick(queues);
        queue = random.OneIn(2) ? queues.Find(each => each.HeldBy(Holder.Migration).Any()) ?? queue : queue;
        QueueName name = queue?.Name ?? any;
        return random.Next(8) switch
        {
            < 3 => new LeaseMessages(name, HandlesOf(queue), random.Pick(1, 20, 20, 100_000)),
            3 => new LeaseMessages(name, HandlesOf(queue), LeaseMs: 0),
            4 => new RemoveExported(name, HandlesOf(queue)),
            _ => new ImportMessages(name, [.. Enumerable.Range(0, random.Next(1, 5)).Select(_ => nextMessage(name))]),
        };
    }

    private MessageHandle[] HandlesOf(ModelQueue? queue) =>
        queue is null ? []
            : [.. queue.Messages.Where(_ => !random.OneIn(4)).Take(6).Select(each => new MessageHandle(queue.Id, each.Position))];

    private IOperation NextOfSession(QueueName any, Func<QueueName, ExportedMessage> nextMessage)
    {
        List<ModelQueue> sessions = model.Queues.FindAll(queue => queue.Claim is not null);
        if (sessions.Count == 0 || random.OneIn(6))
        {
            QueueName name = random.OneIn(6) ? any : QueueName.Of(random.Pick("s", "sb", "sc"), topology.NextVirtualHost());
            return new ImportSession(name, random.OneIn(8) ? NextStep() : SessionStep.Begin, NextBookmark(), NextSession());
        }

        ModelQueue session = random.OneIn(3) ? random.Pick(sessions) : sessions.Find(each => each.Owner == 0) ?? sessions[0];
        Utf8Text bookmark = session.Offsets.Count == 0 || random.OneIn(10) ? NextBookmark() : session.Offsets.Keys.First();
        bool isImporting = ModelSessionMoves.IsImporting(session);
        return random.Next(12) switch
        {
            < 4 => NextMessages(session, bookmark, nextMessage),
            < 7 when isImporting => new ImportSession(session.Name, SessionStep.Add, bookmark, WithList(NextSession(), session)),
            < 9 when isImporting => new ImportSession(session.Name, SessionStep.Complete, bookmark, NextSession()),
            < 7 => new ImportSession(session.Name, SessionStep.Merge, bookmark, NextSession()),
            < 10 => new ImportSession(session.Name, NextStep(), bookmark, NextSession()),
            _ => new RemoveSession(
                session.Name, new(random.OneIn(10) ? 1 : session.Id, random.OneIn(10) ? 1 : session.Claims), HandlesOf(session))
            {
                Deletes = !random.OneIn(3),
            },
        };
    }

    private ImportMessages NextMessages(ModelQueue session, Utf8Text bookmark, Func<QueueName, ExportedMessage> nextMessage)
    {
        long offset = Math.Max(0, session.Offsets.GetValueOrDefault(bookmark) - 2);
        List<ExportedMessage> messages = [];
        for (int left = random.Next(1, 5); left > 0; left--)
        {
            ExportedMessage message = nextMessage(session.Name) with { Offset = offset += random.Next(1, 3) };
            var marks = new LastValue(Retention: Retention.Copy) { CopiedFor = random.OneIn(3) ? null : new(1, 7) };
            var copy = Origin.Of(MqttTopics.Exchange, Utf8Text.Of("a"), lastValue: marks);
            messages.Add(message.State == MessageState.Ready && random.OneIn(5) ? message with { Origin = copy } : message);
        }

        QueueName name = random.OneIn(12) ? random.Pick(model.Queues).Name : session.Name;
        return new ImportMessages(name, messages) { Bookmark = bookmark };
    }

    private SessionStep NextStep() => random.Pick(Enum.GetValues<SessionStep>());

    private Utf8Text NextBookmark() => Utf8Text.Of(random.Pick("b", "c", "longer"));

    private ExportedSession NextSession() => new()
    {
        Bookmark = NextBookmark(),
        User = User.TagOf(random.OneIn(5) ? "a.b" : "a"),
        IsOfStoredUser = random.OneIn(5),
        ExpiryMs = random.Pick(10, 100_000, 100_000),
        MaxMessages = random.Pick(0, 2, 100, 100),
        NextSequence = (ulong)random.Next(12),
        FirstUnsent = (ulong)random.Next(4),
    };

    private ExportedSession WithList(ExportedSession exported, ModelQueue session) => random.Next(5) switch
    {
        0 => exported with { UnreleasedIds = [(ushort)random.Next(1, 4)], UncompletedIds = [(ushort)random.Next(1, 4)] },
        < 4 when model.Filters.Of(session).Any() => exported with
        {
            Scans = [.. Enumerable.Range(0, 4).Select(_ => new ExportedScan(NextFilter(), Utf8Text.Of(random.Pick("", "a/b"))))],
        },
        _ => exported with
        {
            Filters = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => new SessionFilter(NextFilter(), random.Next(3)))],
        },
    };

    private Utf8Text NextFilter() => Utf8Text.Of(random.Pick(Filters));
}
