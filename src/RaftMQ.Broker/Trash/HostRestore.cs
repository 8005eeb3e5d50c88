namespace RaftMQ.Broker.Trash;

/// <summary>
/// Undoes the deletion of a virtual host. If a virtual host of that name exists again, it gets what it lacks. The entry ends
/// last, and each step can be repeated.
/// </summary>
/// <remarks>
/// Bindings come before the messages, because due messages and dead letters are routed at once. Permissions come after them, so
/// that new messages do not overtake the old ones. The limits come last, because the virtual host may have been above them.
/// </remarks>
internal sealed class HostRestore(BrokerSession session, TrashInfo entry, bool renewsExpired)
{
    private const int MaxNotes = 50;

    private readonly List<string> _notes = [];

    public async Task<RestoreResponse> RunAsync()
    {
        await session.KeepAdminRightsAsync();
        string name = $"{entry.Removal.Queue}";
        bool isNew = await session.VirtualHosts.FindAsync(name) is not { IsDeleted: false };
        if (isNew)
        {
            await session.ExecuteAsync(entry.Definitions.For(0).OfType<CreateVirtualHost>().Single(), name);
        }

        // The cleanup of the old virtual host may have added definitions since the entry was read. Now it has ended.
        TrashedDefinitions all = (await session.ReadAsync(state => state.FindTrash(entry.Id)) ?? entry).Definitions;
        await session.ExecuteAsync(new RestoreTrash(entry.Id, entry.Removal.Queue), $"{entry.Id}");
        await session.UseVirtualHostAsync(name);
        VirtualHostInfo host = session.VirtualHost;
        var definitions = new DefinitionRestore(session, all.For(host.Id));
        Policy[] policies =
            await session.ReadAsync(state => state.Policies().Where(each => each.VirtualHost == host.Id).ToArray());
        HashSet<(Utf8Text, bool)> existing = [.. policies.Select(each => (each.Name, each.IsOperator))];
        await definitions.RunAsync<SetPolicy>(set => !existing.Contains((set.Policy.Name, set.Policy.IsOperator)));
        await definitions.RunAsync<DeclareExchange>();
        await definitions.RunAsync<DeclareQueue>();
        await definitions.RunAsync<PauseQueue>();
        int bindings = await definitions.RunAsync<Bind>();
        long messages = await RestoreMessagesAsync(host);
        await RestoreAccessAsync(definitions, host.Id);
        await definitions.RunAsync<ChangeVirtualHostLimits>(_ => !host.Limits.Resources.Any());
        await session.ExecuteAsync(new EraseTrash(entry.Id, entry.Removal.Queue), $"{entry.Id}");

        _notes.AddRange(definitions.Notes);
        IEnumerable<string> omitted = _notes.Count > MaxNotes ? [$"{_notes.Count - MaxNotes:N0} more notes are not shown"] : [];
        return new RestoreResponse(name, messages, isNew, bindings, [.. _notes.Take(MaxNotes), .. omitted]);
    }

    /// <summary>Topic permissions restrict a permission, so they come first.</summary>
    private async Task RestoreAccessAsync(DefinitionRestore definitions, uint host)
    {
        Accounts now = await session.Users.GetAccountsAsync();
        await definitions.RunAsync<SetTopicPermission>(set => !IsNewUser(set.Permission.User, "topic permission")
            && now.FindTopicPermission(set.Permission.User, host, set.Permission.Exchange) is null);
        await definitions.RunAsync<SetPermission>(
            set => !IsNewUser(set.Permission.User, "permission") && now.FindPermission(set.Permission.User, host) is null);

        bool IsNewUser(string name, string kind)
        {
            bool isNew = now.FindUser(name)?.CreatedAfterTrash >= entry.Id;
            if (isNew)
            {
                _notes.Add($"the {kind} of {name} is not back, because a new user has that name");
            }

            return isNew;
        }
    }

    /// <summary>An entry that cannot be restored now stays in the trash of the virtual host.</summary>
    private async Task<long> RestoreMessagesAsync(VirtualHostInfo host)
    {
        TrashInfo[] all =
            await session.ListAsync(host.Id, state => state.TrashOf(host.Id), each => each.Removal.Queue.VirtualHost);
        long messages = 0;
        IEnumerable<TrashInfo> oldestFirst = all.Where(each => each.Id > entry.Id).Reverse();
        foreach (TrashInfo[] together in oldestFirst.Chunk(DefinitionRestore.RequestsInFlight))
        {
            foreach ((long restored, IEnumerable<string> notes) in await Task.WhenAll(together.Select(TryRestoreAsync)))
            {
                messages += restored;
                _notes.AddRange(notes);
            }
        }

        return messages;
    }

    private async Task<(long Messages, IEnumerable<string> Notes)> TryRestoreAsync(TrashInfo ofQueue)
    {
        QueueName queue = ofQueue.Removal.Queue;
        string where = $"entry {ofQueue.Id} of the trash of {session.VirtualHost.Name}";
        if (ofQueue.Removal.Cause == TrashCause.QueueEnded)
        {
            return (0, [$"{where} has the messages of {queue}; restore it when the client has connected again"]);
        }

        if (ofQueue.Removal.Cause != TrashCause.VirtualHostDeleted)
        {
            return (0, []);
        }

        if (ofQueue.State != TrashState.Kept)
        {
            return (0, [$"the trash has had no room for {Plural.Of(ofQueue.Lost, "message")} of {queue}"]);
        }

        try
        {
            var move = new RestoreTrash(ofQueue.Id, queue) { RenewsExpired = renewsExpired };
            RestoreResponse done = await new Restore(session, ofQueue, move).RunAsync();
            return (done.Messages, done.Notes.Select(note => $"{queue}: {note}"));
        }
        catch (ProblemException refused) when ((refused.Problem.Cause ?? refused.Problem).Reason.Status is < 500 or 507)
        {
            return (0, [$"{where} keeps messages of {queue}: {refused.Problem.Text}"]);
        }
    }
}
