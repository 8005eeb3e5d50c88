using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Amqp.Channels;

/// <summary>Says in the words of RabbitMQ how a declaration differs from what exists.</summary>
internal static class Inequivalence
{
    private const string Durable = "durable";
    private const string AutoDelete = "auto_delete";

    /// <returns>Null if no argument of RabbitMQ differs.</returns>
    public static async ValueTask<AmqpException?> FindAsync(ClientSession session, DeclareQueue declare) =>
        await session.ReadAsync(state => state.FindQueue(declare.Queue)) is not { } queue ? null : Find(
            $"queue '{declare.Queue}' in vhost '{session.VirtualHost.Name}'",
            ArgumentsOf(declare.Settings),
            ArgumentsOf(queue.Declared),
            "; raftmq queue set changes settings");

    /// <returns>Null if no argument differs.</returns>
    public static async ValueTask<AmqpException?> FindAsync(ClientSession session, DeclareExchange declare) =>
        await session.ReadAsync(state => state.FindExchange(declare.VirtualHost, declare.Exchange)) is not { } exchange ? null
            : Find(
                $"exchange '{declare.Exchange}' in vhost '{session.VirtualHost.Name}'",
                ArgumentsOf(declare.Settings),
                ArgumentsOf(exchange.Settings),
                "");

    private static AmqpException? Find(
        string what, Dictionary<string, object?> received, Dictionary<string, object?> current, string advice)
    {
        foreach (string name in received.Keys.Union(current.Keys))
        {
            (object? wanted, object? found) = (received.GetValueOrDefault(name), current.GetValueOrDefault(name));
            bool hasEffect = name is not (Durable or QueueArguments.QueueType);
            if (!Equals(wanted, found) && (hasEffect || (wanted is not null && found is not null)))
            {
                return new AmqpException(
                    ReplyCode.PreconditionFailed,
                    $"inequivalent arg '{name}' for {what}: received {TextOf(wanted)} but current is {TextOf(found)}"
                        + (hasEffect ? advice : ""));
            }
        }

        return null;
    }

    private static Dictionary<string, object?> ArgumentsOf(QueueSettings settings) => new(QueueArguments.Write(settings))
    {
        [Durable] = settings.Durable,
        [AutoDelete] = settings.AutoDelete,
    };

    private static Dictionary<string, object?> ArgumentsOf(ExchangeSettings settings) => new()
    {
        ["type"] = ExchangeArguments.NameOf(settings.Type),
        [Durable] = settings.Durable,
        [AutoDelete] = settings.AutoDelete,
        ["internal"] = settings.IsInternal,
        [ExchangeArguments.Alternate] = settings.Alternate.IsEmpty ? null : settings.Alternate.ToString(),
    };

    private static string TextOf(object? value) => value switch
    {
        null => "none",
        bool flag => flag ? "'true'" : "'false'",
        _ => $"'{value}'",
    };
}
