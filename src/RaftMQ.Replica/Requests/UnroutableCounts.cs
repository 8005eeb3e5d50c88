using RaftMQ.Queues.Events;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// Counts the messages with QoS 0 that were dropped without a log entry (src/RaftMQ.Mqtt/README.md#qos-0). Every node counts all
/// other messages while it applies the log, and any node may be asked for the totals. So the nodes tell each other of these
/// messages.
/// </summary>
internal sealed class UnroutableCounts(ReplicaContext context)
{
    private const int ReportMs = 200;

    /// <summary>The counts that the other nodes do not know yet, by virtual host.</summary>
    private readonly SortedDictionary<uint, uint> _unreported = [];
    private long _nextReportMs;

    /// <summary>The tap of this sink gets the messages that this node drops; null for no sink.</summary>
    public IEventSink? Events { get; set; }

    public void Add(PublishListRequest publishes)
    {
        if (Events?.Tap is { } tap)
        {
            ClientLabel label = publishes.Label ?? ClientLabel.None;
            var sender = new Sender(Utf8Text.Of(publishes.User ?? ""), Utf8Text.Of(label.Name), Utf8Text.Of(label.Address));
            QueueEngine.ShowUnroutable(publishes.Encoded, sender, tap);
        }

        (uint virtualHost, int count) = (publishes.Client.VirtualHost, publishes.Count);
        context.Machine.CountUnroutable(virtualHost, count, context.Clock.Now.Milliseconds);
        _unreported[virtualHost] = _unreported.GetValueOrDefault(virtualHost) + (uint)count;
    }

    public void OnReport(UnroutableReport report) =>
        context.Machine.CountUnroutable(report.VirtualHost, report.Count, context.Clock.Now.Milliseconds);

    public void OnTick()
    {
        if (_unreported.Count == 0 || context.NowMs < _nextReportMs)
        {
            return;
        }

        ServerId self = context.Identity.Server;
        foreach (Member member in context.Core.Membership!.Members.Where(member => member.Node != self.Node))
        {
            foreach ((uint virtualHost, uint count) in _unreported)
            {
                context.Ports.Send(new UnroutableReport(self, member.Server, virtualHost, count));
            }
        }

        _unreported.Clear();
        _nextReportMs = context.NowMs + ReportMs;
    }
}
