using System.Collections.Concurrent;
using System.Net;
using RaftMQ.Contracts;
using RaftMQ.Node.Connections;

namespace RaftMQ.Broker.Security;

/// <summary>
/// Limits how fast passwords can be guessed. It counts the failed logins of each minute: for each
/// address, for each user, and for each pair of both. A pair that has logged in before is only
/// blocked by its own failures, so strangers elsewhere cannot lock it out.
/// </summary>
internal sealed class FailedLogins(AccessOptions options, TimeProvider clock)
{
    private const int MostEntries = 100_000;

    private static readonly TimeSpan _window = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(IPAddress? Address, string? User), int> _failures = [];
    private readonly ConcurrentDictionary<(IPAddress Address, string User), bool> _succeeded = [];
    private volatile bool _hasFailures;
    private long _windowBegan;

    /// <summary>Ends a login that may not be tried now.</summary>
    /// <param name="address">The address of the client.</param>
    /// <param name="user">The user that it names; null for none.</param>
    /// <exception cref="ProblemException">There were too many failures.</exception>
    public void RequireNotBlocked(IPAddress address, string? user)
    {
        if (!_hasFailures)
        {
            return;
        }

        lock (_gate)
        {
            TimeSpan rest = UpdateWindow();
            if (ReachedLimit(RemoteNetwork.Of(address), user) is var (setting, limit))
            {
                throw new ProblemException(new Problem(Reason.TooManyFailedLogins, $"{limit} in a minute (security.{setting})")
                {
                    Limit = limit,
                    Setting = $"security.{setting}",
                    RetryAfterSeconds = (int)Math.Ceiling(rest.TotalSeconds),
                });
            }
        }
    }

    public void RecordFailure(IPAddress address, string? user) => Add(address, user, 1);

    /// <param name="address">The address of the client.</param>
    /// <param name="user">Its user.</param>
    /// <param name="wasCountedAsFailure">Whether the node first took its new password for a wrong
    /// one.</param>
    public void RecordSuccess(IPAddress address, string user, bool wasCountedAsFailure)
    {
        if (wasCountedAsFailure)
        {
            Add(address, user, -1);
        }

        (IPAddress, string) pair = (RemoteNetwork.Of(address), user);
        if (!_succeeded.ContainsKey(pair) && _succeeded.TryAdd(pair, true) && _succeeded.Count > MostEntries)
        {
            _succeeded.Clear();
        }
    }

    private void Add(IPAddress address, string? user, int failures)
    {
        IPAddress network = RemoteNetwork.Of(address);
        lock (_gate)
        {
            UpdateWindow();
            _hasFailures = true;
            Count((network, null));
            if (user is not null)
            {
                Count((null, user));
                Count((network, user));
            }
        }

        void Count((IPAddress?, string?) key) => _failures[key] = Math.Max(0, _failures.GetValueOrDefault(key) + failures);
    }

    private (string Setting, int Limit)? ReachedLimit(IPAddress network, string? user)
    {
        if (user is not null && _failures.GetValueOrDefault((network, user)) >= options.MaxFailedLogins)
        {
            return ("maxFailedLogins", options.MaxFailedLogins);
        }

        return user is not null && _succeeded.ContainsKey((network, user)) ? null
            : _failures.Count >= MostEntries || _failures.GetValueOrDefault((network, null)) >= options.MaxFailedLoginsPerAddress
                ? ("maxFailedLoginsPerAddress", options.MaxFailedLoginsPerAddress)
            : _failures.GetValueOrDefault((null, user)) >= options.MaxFailedLoginsPerUser
                ? ("maxFailedLoginsPerUser", options.MaxFailedLoginsPerUser)
            : null;
    }

    /// <summary>Forgets the failures of a minute that is over.</summary>
    /// <returns>The rest of this minute.</returns>
    private TimeSpan UpdateWindow()
    {
        if (_failures.Count == 0 || clock.GetElapsedTime(_windowBegan) >= _window)
        {
            _failures.Clear();
            (_hasFailures, _windowBegan) = (false, clock.GetTimestamp());
        }

        return _window - clock.GetElapsedTime(_windowBegan);
    }
}
