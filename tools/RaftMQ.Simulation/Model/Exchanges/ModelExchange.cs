using RaftMQ.Queues;
using RaftMQ.Queues.Exchanges;

namespace RaftMQ.Simulation.Model;

internal sealed record ModelExchange(uint VirtualHost, Utf8Text Name, ExchangeSettings Settings)
{
    public QueueName DelayQueue => QueueName.OfExchange(VirtualHost, Name);

    public bool IsPredefined => Name.ToString().StartsWith("amq.", StringComparison.Ordinal);
}
