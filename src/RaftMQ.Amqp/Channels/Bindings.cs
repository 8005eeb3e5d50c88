using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Amqp.Channels;

/// <summary>What the bindings to queues and to exchanges have in common.</summary>
internal static class Bindings
{
    /// <summary>Adds or removes a binding. It is no error to remove what is not there.</summary>
    /// <exception cref="AmqpException">It was refused.</exception>
    public static async ValueTask ChangeAsync(ClientSession session, Bind bind)
    {
        bind = BindingArguments.Normalize(bind);
        if (BindingArguments.HasInvalidMatch(bind) && await session.ReadAsync(state => BindingArguments.IsRefused(state, bind)))
        {
            throw new AmqpException(ReplyCode.PreconditionFailed, BindingArguments.InvalidMatch);
        }

        string target = $"{(bind.ToExchange ? "exchange" : "queue")} '{bind.Target}'";
        if (bind.Removes)
        {
            await session.DoIfFoundAsync(bind, target);
            return;
        }

        try
        {
            await session.DoAsync(bind, target);
        }
        catch (AmqpException missing) when (missing.Code == ReplyCode.NotFound)
        {
            await RequireExchangeAsync(session, bind.Exchange);
            throw;
        }
    }

    /// <exception cref="AmqpException">The exchange does not exist.</exception>
    public static async ValueTask RequireExchangeAsync(ClientSession session, Utf8Text name)
    {
        if (!name.IsEmpty && await session.ReadAsync(state => state.FindExchange(session.VirtualHost.Number, name)) is null)
        {
            throw new AmqpException(ReplyCode.NotFound, $"no exchange '{name}' in vhost '{session.VirtualHost.Name}'");
        }
    }
}
