using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Checks the exchange of a publish before the next frame is read. So a missing exchange closes the channel before a later
/// message is stored, as in RabbitMQ. The log would say so too late. Only the reader of the frames uses this class.
/// </summary>
internal sealed class KnownExchanges(ClientSession session)
{
    /// <summary>How long an exchange is not looked up again. If another client deletes it meanwhile, the log notices.</summary>
    private const int RememberMs = 1_000;
    private const int MaxNames = 256;

    /// <summary>The hashes of the names. After a collision the log notices, too.</summary>
    private readonly HashSet<int> _found = [];
    private long _forgetAtMs;

    /// <summary>The client may have deleted an exchange.</summary>
    public void Forget() => _found.Clear();

    /// <exception cref="AmqpException">The exchange is missing or internal.</exception>
    public ValueTask RequireAsync(Utf8Text name)
    {
        if (name.IsEmpty)
        {
            return ValueTask.CompletedTask;
        }

        if (Environment.TickCount64 >= _forgetAtMs)
        {
            _found.Clear();
            _forgetAtMs = Environment.TickCount64 + RememberMs;
        }

        return _found.Count == MaxNames || _found.Contains(name.GetHashCode()) ? ValueTask.CompletedTask : FindAsync(name);
    }

    private async ValueTask FindAsync(Utf8Text name)
    {
        uint host = session.VirtualHost.Number;
        bool? IsInternal(QueueEngine state) => state.FindExchange(host, name)?.Settings.IsInternal;

        // Only a refusal must be linearizable.
        ReadResult<bool?> local = await session.Queues.ReadLocalAsync(IsInternal, CancellationToken.None);
        bool? isInternal = local.Outcome != RequestOutcome.Replied || local.Value == false ? false
            : await session.ReadAsync(IsInternal);
        if (isInternal != false)
        {
            throw Refusals.Of(
                new RequestResult { Refusal = isInternal is null ? Refusal.NoSuchExchange : Refusal.InternalExchange },
                $"exchange '{name}' in vhost '{session.VirtualHost.Name}'");
        }

        _found.Add(name.GetHashCode());
    }
}
