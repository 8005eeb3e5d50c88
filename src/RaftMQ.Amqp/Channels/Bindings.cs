using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Channels;

/// <summary>What the bindings to queues and to exchanges have in common.</summary>
internal static class Bindings
{
    /// <summary>Adds or removes a binding. It is no error to remove what is not there.</summary>
    /// <exception cref="AmqpException">It was refused.</exception>
    public static async ValueTask ChangeAsync(ClientSession session, Bind bind)
    {
        if (bind.Arguments.Encoded.Length > Bind.MaxArgumentBytes)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"the arguments of the binding have {bind.Arguments.Encoded.Length} bytes; use at most {Bind.MaxArgumentBytes}");
        }

        string target = $"{(bind.ToExchange ? "exchange" : "queue")} '{bind.Target}'";
        bind = bind with { Arguments = Normalize(bind.Arguments) };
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

    /// <summary>The engine compares bytes, and clients write a table in any order.</summary>
    private static FieldTable Normalize(FieldTable arguments)
    {
        List<Field> fields = [.. arguments];
        if (fields.Any(field => field.Name.Span.SequenceEqual("x-match"u8)
            && field.ToObject() is not ("all" or "any" or "all-with-x" or "any-with-x")))
        {
            throw new AmqpException(ReplyCode.PreconditionFailed, "invalid x-match; use all, any, all-with-x or any-with-x");
        }

        fields.Sort((one, other) => one.Name.Span.SequenceCompareTo(other.Name.Span));
        return FieldTable.Join(fields);
    }
}
