namespace RaftMQ.Cli.Completion;

/// <summary>
/// The names of one kind that exist in a cluster, for completion and for "did you mean". They are listed with the login of the
/// user, so they include no name that the user may not see.
/// </summary>
/// <param name="Placeholder">What stands for such a name in the help.</param>
/// <param name="Missing">The error for an unknown name.</param>
/// <param name="IsInVirtualHost">Whether each virtual host has its own names.</param>
internal sealed record KnownNames(
    string Placeholder, Reason Missing, bool IsInVirtualHost, Func<ApiClient, CancellationToken, Task<IEnumerable<string>>> List)
{
    public static IReadOnlyList<KnownNames> Kinds { get; } =
    [
        new("QUEUE", Reason.NoSuchQueue, IsInVirtualHost: true, async (api, stop) =>
            (await api.ListQueuesAsync(null, stop)).Value.Queues.Select(each => each.Queue)),
        new("EXCHANGE", Reason.NoSuchExchange, IsInVirtualHost: true, async (api, stop) =>
            (await api.ListExchangesAsync(null, stop)).Value.Exchanges.Select(each => each.Exchange)),
        new("POLICY", Reason.NoSuchPolicy, IsInVirtualHost: true, async (api, stop) =>
            (await api.ListPoliciesAsync(stop)).Value.Policies.Select(each => each.Policy)),
        new("VHOST", Reason.NoSuchVirtualHost, IsInVirtualHost: false, async (api, stop) =>
            (await api.ListVirtualHostsAsync(stop)).Value.Vhosts.Select(each => each.Vhost)),
        new("USER", Reason.NoSuchUser, IsInVirtualHost: false, async (api, stop) =>
            (await api.ListUsersAsync(stop)).Value.Users.Select(each => each.User)),
    ];

    /// <summary>
    /// If a command has failed because of a mistyped name, replaces the advice to create that name with the name that is probably
    /// meant. Otherwise returns the same failure.
    /// </summary>
    public static async Task<CommandFailedException> WithSuggestionAsync(
        CommandFailedException failure, ParseResult arguments, Connection connection)
    {
        if (failure.Problem is not { } problem
            || Kinds.FirstOrDefault(each => each.Missing.Token == problem.Code) is not { } kind)
        {
            return failure;
        }

        // An error has no field for most kinds of names, but it quotes them.
        string[] typed =
        [
            .. arguments.Tokens.Where(token => token.Type == TokenType.Argument).Select(token => token.Value)
                .Append(connection.VirtualHost ?? "/")
                .Where(word => $"{problem.Detail}".Contains($"\"{word}\"", StringComparison.Ordinal)),
        ];
        string[] names = typed is [] ? [] : await kind.ListAsync(connection, connection.Credentials.ConnectTimeout / 4);
        foreach (string word in typed.Except(names))
        {
            if (Spelling.Closest(word, names) is { } closest)
            {
                string text = $"{kind.Missing.Title}: \"{word}\"; did you mean \"{Table.Printable(closest)}\"?";
                return new(failure.ExitCode, failure.Message.Replace(ErrorText.Of(problem)!, text, StringComparison.Ordinal))
                {
                    Problem = problem,
                };
            }
        }

        return failure;
    }

    /// <summary>Returns the names; none if the cluster refuses the request, or does not respond in time.</summary>
    public async Task<string[]> ListAsync(Connection connection, TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout, TimeProvider.System);
        using ApiClient api = (IsInVirtualHost ? connection : connection with { VirtualHost = null }).CreateClient(_ => { });
        try
        {
            return [.. await List(api, limit.Token)];
        }
        catch (Exception failure) when (failure is CommandFailedException or OperationCanceledException)
        {
            return [];
        }
    }
}
