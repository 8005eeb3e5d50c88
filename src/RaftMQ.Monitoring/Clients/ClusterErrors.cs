namespace RaftMQ.Monitoring.Clients;

/// <summary>Merges the <see cref="ClientErrors"/> of all nodes.</summary>
internal sealed class ClusterErrors(MessageBroker broker)
{
    /// <summary>The groups in the reply of one node. A reply shares the link to another node with the log.</summary>
    private const int MaxGroups = 100;

    private readonly PeerRpc.Method<ErrorRequest, ErrorPage> _find = broker.Peers.Define<ErrorRequest, ErrorPage>(
        "errors", MonitoringJson.Default, request => Task.FromResult<ErrorPage?>(Find(broker.ClientErrors, request)));

    /// <summary>Adds up the equal errors of several nodes.</summary>
    public static IEnumerable<FoundError> Merge(IEnumerable<FoundError> errors) =>
        from found in errors
        group found.Report by (found.VirtualHost, ClientErrors.KeyOf(found.Report)) into same
        select new FoundError(same.Key.VirtualHost, same.MaxBy(each => each.LastMs)! with
        {
            Count = same.Sum(each => each.Count),
            FirstMs = same.Min(each => each.FirstMs),
        });

    /// <summary>The role monitor sees all errors. Another user sees its own, in the virtual hosts that it may use.</summary>
    public async Task<ClientErrorList> ListAsync(Caller caller, string? search, TimeSpan timeout)
    {
        bool seesAll = caller.Role >= UserRole.Monitor;
        PeerReply<ErrorPage>[] replies = await _find.CallAllAsync(new(seesAll ? null : caller.Login.User, search), timeout);
        IEnumerable<ClientErrorReport> merged =
            from found in Merge(replies.SelectMany(reply => reply.Value?.Errors ?? []))
            where seesAll || (found.VirtualHost is { } host && caller.MayUse(host))
            select found.Report;
        return new(
            [.. merged.OrderBy(each => each.Routine).ThenByDescending(each => each.LastMs)],
            replies.Any(reply => reply.Value?.IsTruncated == true),
            [.. replies.Where(reply => reply.Value is null).Select(reply => reply.Node)]);
    }

    /// <summary>If there are too many groups, the tenants take turns. So the flood of some hides no error of another.</summary>
    private static ErrorPage Find(ClientErrors errors, ErrorRequest request)
    {
        FoundError[] found =
        [
            .. from tenant in errors.Recent()
            from each in tenant.Errors.Where(request.Matches).Index()
            orderby each.Item.Routine, each.Index, each.Item.LastMs descending
            select new FoundError(tenant.VirtualHost, each.Item),
        ];
        return new([.. found.Take(MaxGroups)], found.Length > MaxGroups);
    }
}

/// <param name="User">Selects the errors of this user; null for those of all clients.</param>
internal sealed record ErrorRequest(string? User, string? Search)
{
    public bool Matches(ClientErrorReport error) => (User is null || User == error.User) && (Search is null
        || $"{error.FormatCode()} {error.Text}\n{error.User}\n{error.Vhost}\n{error.Address}\n{error.ClientName}"
            .Contains(Search, StringComparison.Ordinal));
}

internal sealed record ErrorPage(FoundError[] Errors, bool IsTruncated);

internal sealed record FoundError(uint? VirtualHost, ClientErrorReport Report);
