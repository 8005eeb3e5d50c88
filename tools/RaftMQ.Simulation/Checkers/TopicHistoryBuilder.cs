using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// Builds the history of a topic of the course API: a queue with only plain publishes and pops. If a client did not learn the
/// result of an operation, the builder infers the result from the log and the remaining messages, as in etcd's robustness tests.
/// </summary>
internal sealed class TopicHistoryBuilder(string name, History history, Replay replay)
{
    private readonly List<TopicOperation> _operations = [];
    private readonly Dictionary<string, long> _takenAt = [];
    private readonly List<(TopicOperation Publish, bool IsAcknowledged)> _publishes = [];
    private readonly HashSet<string> _returned = ReturnedMessages(name, replay);
    private readonly Dictionary<string, int> _placesInLog = PlacesInLog(name, replay);
    private long _unseenPopsBeginAt = long.MaxValue;
    private long _undecidedCreationBeginsAt = long.MaxValue;

    public TopicHistory Build()
    {
        foreach (Operation operation in history.Operations)
        {
            if (operation.Request is { } request)
            {
                Add(operation, RequestIdentity.ReadAll(request).First().ReadOperation());
            }
        }

        AddUndecidedCreation();
        string[] remaining =
        [
            .. replay.Model.Queues.Where(queue => queue.Name.ToString() == name).SelectMany(queue => queue.HeldBy(0))
                .Select(message => Text(replay.BodyOf(message))).Where(body => !_returned.Contains(body)),
        ];
        foreach (string body in remaining)
        {
            _takenAt.TryAdd(body, long.MaxValue);
        }

        return new TopicHistory
        {
            Name = name,
            Operations = [.. _operations, .. _publishes.Where(HasHappened).Select(publish => publish.Publish)],
            Remaining = remaining,
            Gone =
            [
                .. _publishes.Where(publish => publish.IsAcknowledged && !_takenAt.ContainsKey(publish.Publish.Value))
                    .Select(publish => publish.Publish),
            ],
            UnseenPops = replay.Requests.Count(
                applied => applied is { Operation: Receive receive, Attempt: null, Deliveries.Count: > 0 }
                    && receive.Queue.ToString() == name
                    && !_returned.Contains(Text(replay.BodyOf(applied.Deliveries[0].Message)))),
            UnseenPopsBeginAt = _unseenPopsBeginAt,
            LastMoment = history.Operations.Select(LastMomentOf).DefaultIfEmpty(0).Max(),
        };
    }

    /// <summary>
    /// Finds the messages that a node returned to the queue because their client had disconnected. The history omits these
    /// messages, because later messages may have overtaken them. All other messages must still be first-in-first-out.
    /// </summary>
    private static HashSet<string> ReturnedMessages(string name, Replay replay)
    {
        uint? number = replay.Model.Queues.Find(queue => queue.Name.ToString() == name)?.Id;
        var positions = new HashSet<ulong>();
        foreach (AppliedRequest applied in replay.Requests)
        {
            if (applied.Operation is Settle { Outcome: not SettleOutcome.Accept } settle && settle.Queue == number)
            {
                int place = 0;
                foreach (Receipt receipt in settle.Receipts)
                {
                    if (applied.Settled[place++] == SettleResult.Done)
                    {
                        positions.Add(receipt.Position);
                    }
                }
            }
        }

        return
        [
            .. replay.Requests.SelectMany(applied => applied.Deliveries)
                .Where(delivery => delivery.Queue == number && positions.Contains(delivery.Message.Position))
                .Select(delivery => Text(replay.BodyOf(delivery.Message))),
        ];
    }

    private static Dictionary<string, int> PlacesInLog(string name, Replay replay)
    {
        var places = new Dictionary<string, int>();
        foreach (AppliedRequest applied in replay.Requests)
        {
            if (applied is { Operation: Publish publish, Reply.Refusal: Refusal.None }
                && Text(publish.Content.RoutingKey) == name)
            {
                places.TryAdd(Text(publish.Content.Body), places.Count);
            }
        }

        return places;
    }

    private void Add(Operation operation, IOperation asked)
    {
        switch (asked)
        {
            case Publish publish when Text(publish.Content.RoutingKey) == name:
                AddPublish(operation, Text(publish.Content.Body));
                break;
            case Receive receive when receive.Queue.ToString() == name:
                AddPop(operation);
                break;
            case DeclareQueue declare when declare.Queue.ToString() == name:
                AddCreation(operation);
                break;
            default:
                break;
        }
    }

    private void AddPublish(Operation operation, string body)
    {
        if (operation is { Ending: Ending.Replied, Result.Reply.Refusal: not Refusal.None })
        {
            // Decide what the refusal proves about the topic. A message that is too large proves nothing, because the engine
            // checks the size before it looks up the queue.
            TopicEffect? shown = operation.Result.Reply.Refusal switch
            {
                Refusal.NoRoute => TopicEffect.SawNoTopic,
                Refusal.MessageTooLarge => null,
                _ => TopicEffect.SawTopic,
            };
            Add(operation, shown);
        }
        else if (_returned.Contains(body))
        {
            Add(operation, operation.Ending == Ending.Replied ? TopicEffect.SawTopic : null);
        }
        else if (operation.Ending != Ending.NotDone)
        {
            var publish = new TopicOperation
            {
                Effect = TopicEffect.Published,
                Value = body,
                Hint = _placesInLog.GetValueOrDefault(body),
                BeginsAt = operation.InvokedAt,
                EndsAt = operation.Ending == Ending.Replied ? operation.EndedAt : long.MaxValue,
                Source = operation,
            };
            _publishes.Add((publish, operation.Ending == Ending.Replied));
        }
    }

    /// <summary>
    /// Whether a publish took effect: the publish was acknowledged, or its message was popped or is still in the topic.
    /// </summary>
    private bool HasHappened((TopicOperation Publish, bool IsAcknowledged) publish) =>
        publish.IsAcknowledged || _takenAt.ContainsKey(publish.Publish.Value);

    private void AddPop(Operation operation)
    {
        if (operation.Ending is Ending.Open or Ending.Unknown)
        {
            _unseenPopsBeginAt = Math.Min(_unseenPopsBeginAt, operation.InvokedAt);
        }
        else if (operation.Ending == Ending.Replied && operation.Result.Messages.Count == 0)
        {
            Add(operation, operation.Result.Reply.Refusal == Refusal.None ? TopicEffect.SawEmpty : TopicEffect.SawNoTopic);
        }
        else if (operation.Ending == Ending.Replied)
        {
            string body = Text(operation.Result.Messages[0].Content.Body);
            _takenAt[body] = operation.EndedAt;
            Add(operation, _returned.Contains(body) ? TopicEffect.SawTopic : TopicEffect.Popped, body);
        }
    }

    private void AddCreation(Operation operation)
    {
        if (operation.Ending == Ending.Replied)
        {
            Add(operation, operation.Result.Reply.Refusal switch
            {
                Refusal.None => TopicEffect.Created,
                Refusal.QueueExists => TopicEffect.SawTopic,
                _ => TopicEffect.SawNoTopic,
            });
        }
        else if (operation.Ending != Ending.NotDone)
        {
            _undecidedCreationBeginsAt = Math.Min(_undecidedCreationBeginsAt, operation.InvokedAt);
        }
    }

    /// <summary>
    /// Adds an optional operation that creates the topic, if the log shows the creation but no client received the reply.
    /// </summary>
    private void AddUndecidedCreation()
    {
        bool isInLog = replay.Requests.Any(
            applied => applied is { Attempt: null, Reply.Refusal: Refusal.None, Operation: DeclareQueue declare }
                && declare.Queue.ToString() == name);
        if (isInLog && _undecidedCreationBeginsAt < long.MaxValue)
        {
            _operations.Add(new TopicOperation
            {
                Effect = TopicEffect.Created,
                BeginsAt = _undecidedCreationBeginsAt,
                EndsAt = long.MaxValue,
                IsOptional = true,
            });
        }
    }

    private void Add(Operation operation, TopicEffect? effect, string value = "")
    {
        if (effect is { } known)
        {
            _operations.Add(new TopicOperation
            {
                Effect = known,
                Value = value,
                BeginsAt = operation.InvokedAt,
                EndsAt = operation.EndedAt,
                Source = operation,
            });
        }
    }

    private static long LastMomentOf(Operation operation) =>
        operation.EndedAt == long.MaxValue ? operation.InvokedAt : operation.EndedAt;

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
