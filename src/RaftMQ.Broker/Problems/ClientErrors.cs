using Microsoft.Extensions.Logging;

namespace RaftMQ.Broker.Problems;

/// <summary>
/// Logs and remembers the channels and connections that this node has closed, and the logins and requests that it has refused.
/// Equal errors form a group. Each tenant has its own groups and its own share of log lines, so its flood hides no error of
/// another tenant. Routine errors have all limits for themselves, so they hide no other error. Thread-safe.
/// </summary>
public sealed partial class ClientErrors
{
    public const string Category = "RaftMQ.Clients";

    /// <summary>The category of refused logins and requests. They are part of the audit log.</summary>
    public const string AuditCategory = AuditLog.Category + ".Clients";

    private const int MaxGroups = 1_000;
    private const int MaxGroupsOfTenant = 20;
    private const int MaxTextCharacters = 400;
    private const int MaxNameCharacters = 100;

    /// <summary>The log lines of a tenant in one <see cref="Window"/>. Each group has at most one of them.</summary>
    private const int MaxLines = 10;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxAge = TimeSpan.FromHours(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(Streak.MaxPauseMs);

    private readonly Lock _gate = new();
    private readonly Dictionary<TenantKey, TenantErrors> _tenants = [];
    private readonly ILogger _logger;
    private readonly ILogger _audit;
    private readonly TimeProvider _clock;
    private readonly uint _node;
    private (int Routine, int Other) _groups;
    private bool _isInWindow;

    internal ClientErrors(ILogger logger, ILogger audit, TimeProvider clock, uint node) =>
        (_logger, _audit, _clock, _node) = (logger, audit, clock, node);

    /// <summary>The report of an error in any protocol. The caller adds its code, and what it knows about the client.</summary>
    /// <param name="kind">One of the constants of <see cref="ClientErrorReport"/>.</param>
    /// <param name="cause">The broker's problem that the error translates; null if the protocol has found the error.</param>
    public static ClientErrorReport Describe(string kind, string protocol, string text, Problem? cause) =>
        new(kind, protocol, text) { Queue = cause?.WantedQueue, IsAccessDenied = cause is { IsAccessDenied: true } };

    /// <summary>Records that the node closes the socket of a client that it does not know.</summary>
    public void RecordClosed(string protocol, EndPoint? remote, string reason) =>
        Record(new(ClientErrorReport.ConnectionClosed, protocol, reason, Address: $"{remote}"));

    /// <param name="error">One error. Its count, its times and its node are set here. Its texts may come from the client.</param>
    /// <param name="virtualHost">The client's virtual host. The client must have a permission there, because it is the tenant.
    /// </param>
    public void Record(ClientErrorReport error, VirtualHostInfo? virtualHost = null)
    {
        long nowMs = _clock.GetUtcNow().ToUnixTimeMilliseconds();
        error = error with
        {
            Text = AuditLog.OneLine(error.Text, MaxTextCharacters),
            ClientName = error.ClientName is { } name ? AuditLog.OneLine(name, MaxNameCharacters) : null,
            Vhost = virtualHost?.Name.ToString(),
            Count = 1,
            FirstMs = nowMs,
            LastMs = nowMs,
            Node = _node,
        };
        TenantKey key = TenantKey.Of(error, virtualHost) with { IsRoutine = error.Routine };
        lock (_gate)
        {
            TenantErrors tenant = _tenants[key] = _tenants.GetValueOrDefault(key) ?? new();
            Group group = Add(tenant, error);
            TryLog(tenant, group);
            if (GroupsLike(error) > MaxGroups)
            {
                Evict(_tenants.Where(each => each.Key.IsRoutine == key.IsRoutine)
                    .MaxBy(each => (each.Value.Groups.Count, -each.Value.Groups[0].Timestamp)).Key);
            }
            else if (tenant.Groups.Count > MaxGroupsOfTenant)
            {
                Evict(key);
            }

            if (!_isInWindow)
            {
                _isInWindow = true;
                _ = RunWindowsAsync();
            }
        }
    }

    /// <summary>The groups of the last hour, by tenant. The latest group of a tenant is first.</summary>
    public (uint? VirtualHost, ClientErrorReport[] Errors)[] Recent() => List(MaxAge, group => group.Report);

    /// <summary>Like <see cref="Recent"/>, but only with the errors since the last pause of ten minutes in each group.</summary>
    public (uint? VirtualHost, ClientErrorReport[] Errors)[] Streaks() =>
        List(MaxPause, group => group.Report with { Count = group.Streak.Count, FirstMs = group.Streak.FirstMs });

    /// <summary>
    /// What makes errors equal, on one node and across nodes. Each host that guesses a password has a group, and so do the
    /// consumers of each queue, unless its name is new at each connection.
    /// </summary>
    internal static ClientErrorReport KeyOf(ClientErrorReport error) => new(
        error.Kind, error.Protocol, error.Text, error.Code, error.User, error.Vhost, error.Routine,
        Address: error.Kind == ClientErrorReport.LoginRefused && IPEndPoint.TryParse(error.Address, out IPEndPoint? client)
            ? $"{new Credentials(client.Address).Address}" : "")
    {
        Queue = error is { WasConsuming: true, Queue: { } queue } && !QueueName.LooksGenerated(Encoding.UTF8.GetBytes(queue))
            ? queue : null,
    };

    [LoggerMessage(
        EventName = "ClientError",
        Message = "{Kind} for the {Protocol} client {Address} \"{ClientName}\" (user {User}, vhost {Vhost}): {Code} {Text} "
            + "({Suppressed} similar lines were left out before this one)")]
    private static partial void LogError(
        ILogger logger, LogLevel level, string kind, string protocol, string address, string clientName, string user,
        string vhost, string code, string text, long suppressed);

    private (uint? VirtualHost, ClientErrorReport[] Errors)[] List(TimeSpan maxAge, Func<Group, ClientErrorReport> reportOf)
    {
        lock (_gate)
        {
            return [.. _tenants.Select(each => (each.Key.VirtualHost, each.Value.Groups
                .Where(group => _clock.GetElapsedTime(group.Timestamp) < maxAge).Reverse().Select(reportOf).ToArray()))];
        }
    }

    private bool IsRecent(Group group) => _clock.GetElapsedTime(group.Timestamp) < MaxAge;

    /// <summary>The number of groups of all tenants that share <see cref="MaxGroups"/> with an error.</summary>
    private ref int GroupsLike(ClientErrorReport error) => ref error.Routine ? ref _groups.Routine : ref _groups.Other;

    private Group Add(TenantErrors tenant, ClientErrorReport error)
    {
        ClientErrorReport key = KeyOf(error);
        Group group = tenant.Groups.Find(each => each.Key == key) ?? new(key);
        if (!tenant.Groups.Remove(group))
        {
            GroupsLike(error)++;
        }
        else if (IsRecent(group))
        {
            error = error with { Count = group.Report.Count + 1, FirstMs = group.Report.FirstMs };
        }

        bool goesOn = group.Streak.Count > 0 && _clock.GetElapsedTime(group.Timestamp) < MaxPause;
        group.Streak = goesOn ? (group.Streak.Count + 1, group.Streak.FirstMs) : (1, error.LastMs);
        (group.Report, group.Timestamp) = (error, _clock.GetTimestamp());
        group.Unlogged++;
        tenant.Groups.Add(group);
        return group;
    }

    /// <summary>Removes an expired group, or else the oldest one of the user and the kind with the most.</summary>
    private void Evict(TenantKey key)
    {
        TenantErrors tenant = _tenants[key];
        Group evicted = !IsRecent(tenant.Groups[0]) ? tenant.Groups[0]
            : tenant.Groups.GroupBy(each => (each.Key.User, each.Key.Kind)).MaxBy(same => same.Count())!.First();
        tenant.Groups.Remove(evicted);
        GroupsLike(evicted.Key)--;
        tenant.Unlogged += evicted.Unlogged;
        if (tenant.Groups.Count == 0)
        {
            _tenants.Remove(key);
        }
    }

    /// <summary>Logs the suppressed errors after each window. So the log counts a burst even if nothing follows.</summary>
    private async Task RunWindowsAsync()
    {
        for (bool goesOn = true; goesOn;)
        {
            await Task.Delay(Window, _clock);
            lock (_gate)
            {
                foreach (TenantErrors tenant in _tenants.Values)
                {
                    tenant.Logged.Clear();
                    tenant.Groups.ForEach(group => TryLog(tenant, group));
                }

                goesOn = _isInWindow = _tenants.Values.Any(tenant => tenant.Logged.Count > 0);
            }
        }
    }

    private void TryLog(TenantErrors tenant, Group group)
    {
        if (group.Unlogged > 0 && tenant.Logged.Count < MaxLines && tenant.Logged.Add(group))
        {
            // A missing permission is always a warning, because a client can make its request look like one of the console.
            ClientErrorReport error = group.Report;
            bool isHarmless = error.Routine && error.Kind != ClientErrorReport.RequestRefused;
            (string code, long suppressed) = (error.FormatCode() ?? "-", group.Unlogged - 1 + tenant.Unlogged);
            (group.Unlogged, tenant.Unlogged) = (0, 0);
            bool isAudited =
                error.IsAccessDenied || error.Kind is ClientErrorReport.LoginRefused or ClientErrorReport.RequestRefused;
            LogError(
                isAudited ? _audit : _logger,
                isHarmless ? LogLevel.Information : LogLevel.Warning, error.Kind, error.Protocol, error.Address,
                error.ClientName ?? "", error.User ?? "-", error.Vhost ?? "-", code, error.Text, suppressed);
        }
    }

    /// <summary>
    /// A virtual host, or a user outside of one. Anybody can cause a refused login, so those of all users are one tenant. Clients
    /// without a known user are another, so that a flood of invented names hides no attack on an existing user.
    /// </summary>
    private readonly record struct TenantKey(
        uint? VirtualHost = null, string? User = null, bool IsLoginOfUser = false, bool IsRoutine = false)
    {
        public static TenantKey Of(ClientErrorReport error, VirtualHostInfo? virtualHost) => error switch
        {
            { Kind: ClientErrorReport.LoginRefused } => new(IsLoginOfUser: error.User is not null),
            _ => virtualHost is { } host ? new(host.Id) : new(User: error.User),
        };
    }

    private sealed class TenantErrors
    {
        /// <summary>In the order of their last errors. Never empty.</summary>
        public List<Group> Groups { get; } = [];

        /// <summary>The groups that have a line in this window.</summary>
        public HashSet<Group> Logged { get; } = [];

        /// <summary>The errors of evicted groups that no line has counted yet.</summary>
        public long Unlogged { get; set; }
    }

    private sealed class Group(ClientErrorReport key)
    {
        public ClientErrorReport Key { get; } = key;

        public ClientErrorReport Report { get; set; } = key;

        /// <summary>The errors since the last <see cref="MaxPause"/>.</summary>
        public (long Count, long FirstMs) Streak { get; set; }

        /// <summary>The time of the last error, on the monotonic clock.</summary>
        public long Timestamp { get; set; }

        /// <summary>The errors that no line has counted yet.</summary>
        public long Unlogged { get; set; }
    }
}
