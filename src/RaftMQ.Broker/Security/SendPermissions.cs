using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Checks the publishes of one connection in one virtual host. It remembers the permitted targets
/// until the users change, so most messages need no pattern and no memory. Not thread-safe.
/// </summary>
/// <param name="caller">The client.</param>
public sealed class SendPermissions(Caller caller)
{
    private const int MaxKept = 256;

    private readonly HashSet<(Utf8Text Exchange, Utf8Text Queue)> _permitted = [];
    private long _version = -1;
    private bool _isAdmin;

    /// <summary>Requires what a publish needs.</summary>
    /// <exception cref="ProblemException">It is refused.</exception>
    public ValueTask RequireAsync(in Publish publish)
    {
        if (caller.RightsVersion is var version && version != _version)
        {
            (_version, _isAdmin) = (version, caller.Role == UserRole.Admin);
            _permitted.Clear();
        }

        return _isAdmin || _permitted.Contains(TargetOf(publish)) ? ValueTask.CompletedTask : CheckAsync(publish);
    }

    private async ValueTask CheckAsync(Publish publish)
    {
        await caller.RequireAsync(publish, CancellationToken.None);
        if (_permitted.Count == MaxKept)
        {
            _permitted.Clear();
        }

        (Utf8Text exchange, Utf8Text queue) = TargetOf(publish);
        _permitted.Add((new(exchange.Bytes.ToArray()), new(queue.Bytes.ToArray())));
    }

    private static (Utf8Text Exchange, Utf8Text Queue) TargetOf(in Publish publish) =>
    (
        new(publish.Content.Exchange),
        new(publish.Content.Exchange.IsEmpty && !publish.HasMoreKeys ? publish.Content.RoutingKey : default));
}
