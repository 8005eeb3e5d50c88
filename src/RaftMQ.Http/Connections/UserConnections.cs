using Microsoft.AspNetCore.Connections.Features;

namespace RaftMQ.Http.Connections;

/// <summary>
/// Keeps one user from occupying all connections of the port, for example with long polls. A connection counts towards the limit
/// of the first user who logs in on it, until the connection is closed.
/// </summary>
/// <param name="maxConnections">The limit of the whole port.</param>
internal sealed class UserConnections(int maxConnections)
{
    private readonly Dictionary<string, int> _ofUsers = [];
    private readonly Lock _gate = new();
    private int _count;

    /// <summary>Counts the connection of a request, unless it is counted already.</summary>
    /// <exception cref="ProblemException">The user is at its limit. The connection closes after the response.</exception>
    public void Count(HttpContext context, string user)
    {
        if (context.Features.Get<IConnectionItemsFeature>()?.Items is not { } items || items.ContainsKey(this))
        {
            return;
        }

        lock (_gate)
        {
            int own = _ofUsers.GetValueOrDefault(user);
            if (own > 0 && own >= SharedLimit.ShareOf(maxConnections, _count - own))
            {
                context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
                throw new ProblemException(
                    new Problem(Reason.Overloaded, $"{user} has {own} connections, its share of http.maxConnections"));
            }

            (_ofUsers[user], _count) = (own + 1, _count + 1);
        }

        items[this] = user;
    }

    /// <summary>Called when a connection has ended. Removes the connection from the count of its user.</summary>
    public void Forget(ConnectionContext connection)
    {
        if (connection.Features.Get<IConnectionItemsFeature>()?.Items is not { } items
            || !items.TryGetValue(this, out object? item) || item is not string user)
        {
            return;
        }

        lock (_gate)
        {
            _count--;
            if (--_ofUsers[user] == 0)
            {
                _ofUsers.Remove(user);
            }
        }
    }
}
