namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// The intervals of all messages of a topic, and the requests that found the topic empty. Messages that are still in the topic
/// count as popped after the end of the simulation, in queue order.
/// </summary>
internal sealed class MessageIntervals
{
    private readonly List<MessageInterval> _all = [];
    private readonly List<TopicOperation> _empty = [];
    private readonly Dictionary<string, MessageInterval> _byValue = [];

    public MessageIntervals(TopicHistory topic)
    {
        foreach (TopicOperation operation in topic.Operations)
        {
            switch (operation.Effect)
            {
                case TopicEffect.Published:
                    Publish(operation);
                    break;
                case TopicEffect.SawEmpty or TopicEffect.SawNoTopic:
                    _empty.Add(operation);
                    break;
                default:
                    break;
            }
        }

        foreach (TopicOperation pop in topic.Operations.Where(operation => operation.Effect == TopicEffect.Popped))
        {
            Pop(pop);
        }

        // The missing messages were popped between the first pop with an unknown result and the end of the simulation.
        foreach (TopicOperation publish in topic.Gone.Where(_ => topic.UnseenPops > 0))
        {
            MessageInterval interval = _byValue[publish.Value];
            interval.PopBegins = Math.Max(topic.UnseenPopsBeginAt, publish.BeginsAt);
            interval.PopEnds = topic.LastMoment;
        }

        long last = topic.LastMoment;
        foreach (string value in topic.Remaining)
        {
            Pop(new TopicOperation { Effect = TopicEffect.Popped, Value = value, BeginsAt = ++last, EndsAt = ++last });
        }
    }

    /// <summary>The intervals, in the order of the publish requests.</summary>
    public IReadOnlyList<MessageInterval> All => _all;

    public IReadOnlyList<TopicOperation> Empty => _empty;

    /// <summary>The first pop of a value that was not published, or null.</summary>
    public TopicOperation? Unpublished { get; private set; }

    /// <summary>The first pop of a value that was already popped, or null.</summary>
    public TopicOperation? Twice { get; private set; }

    private void Publish(TopicOperation publish)
    {
        var interval = new MessageInterval(publish.Value) { PublishBegins = publish.BeginsAt, PublishEnds = publish.EndsAt };
        _all.Add(interval);
        _byValue.Add(publish.Value, interval);
    }

    private void Pop(TopicOperation pop)
    {
        if (!_byValue.TryGetValue(pop.Value, out MessageInterval? interval))
        {
            Unpublished ??= pop;
            return;
        }

        if (interval.IsPopped)
        {
            Twice ??= pop;
            return;
        }

        interval.PopBegins = pop.BeginsAt;
        interval.PopEnds = pop.EndsAt;
    }
}
