namespace RaftMQ.Queues.VirtualHosts;

/// <summary>Creates and deletes virtual hosts, and changes their limits and those of the cluster.</summary>
internal sealed class HostChanges(
    EngineState state, RequestScope scope, AccountChanges accounts, Cleanup cleanup, DefinitionTrashing definitions)
{
    public RequestResult Execute(in RecordImport record)
    {
        scope.Work += Work.Definition + (record.Fingerprints.Length / 1024);
        ImportHistory changed = state.ImportHistory.With(record);
        RequestResult result = state.CheckCluster(changed.Bytes - state.ImportHistory.Bytes, state.ImportHistory.Bytes);
        if (!result.IsRefused)
        {
            state.ImportHistory = changed;
        }

        return result;
    }

    public RequestResult Execute(in CreateVirtualHost create)
    {
        if (!new QueueName(create.Name.Bytes).IsValid)
        {
            return new RequestResult { Refusal = Refusal.InvalidName };
        }

        if (state.VirtualHosts.Find(create.Name) is { } existing)
        {
            return existing.Info.IsDeleted ? new RequestResult { Refusal = Refusal.VirtualHostBeingDeleted }
                : new() { Declared = new(state.VirtualHosts.Set(create.ApplyTo(existing.Info)).Id, IsNew: false) };
        }

        if (state.VirtualHosts.All.Count > VirtualHostTable.MaxHosts)
        {
            return new RequestResult { Refusal = Refusal.TooManyVirtualHosts, Limit = VirtualHostTable.MaxHosts };
        }

        if (state.CheckCluster(Footprint.VirtualHost, state.VirtualHosts.All.Count * Footprint.VirtualHost)
            is { IsRefused: true } refused)
        {
            return refused;
        }

        uint id = Collections.FreeId(state.VirtualHosts.NextId, each => state.VirtualHosts.Find(each) is not null);
        state.VirtualHosts.NextId = id + 1;
        VirtualHostState host = state.VirtualHosts.Set(create.ApplyTo(new VirtualHostInfo(id, create.Name.Copy())));
        state.Topology.AddPredefined(host);
        return new RequestResult { Declared = new(host.Id, IsNew: true) };
    }

    public RequestResult Execute(in DeleteVirtualHost delete)
    {
        VirtualHostState? host = state.VirtualHosts.Find(delete.Name);
        Refusal refusal = host switch
        {
            null => Refusal.NoSuchVirtualHost,
            { Id: 0 } => Refusal.Reserved,
            { Info: { IsProtected: true, IsDeleted: false } } => Refusal.Locked,
            _ => delete.IfEmpty && !IsEmpty(host) ? Refusal.NotEmpty : Refusal.None,
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        var result = new RequestResult { VirtualHostDeleted = new(host!.Id, (int)host.Used(Resource.Queues)) };
        if (!host.Info.IsDeleted)
        {
            definitions.OnDeleting(host.Info);
        }

        state.VirtualHosts.Set(host.Info with { IsDeleted = true });
        accounts.RemovePermissionsIn(host.Id);
        cleanup.Remove(host, state.Limits.WorkPerRequest);
        return result;
    }

    public RequestResult Execute(in ChangeVirtualHostLimits change)
    {
        if (state.VirtualHosts.Find(change.VirtualHost)?.Info is not { IsDeleted: false } info)
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        state.VirtualHosts.Set(info with { Limits = info.Limits.After(change.Changes) });
        return default;
    }

    public RequestResult Execute(ChangeLimits change)
    {
        int blockPositions = state.Limits.BlockPositions;
        state.Limits = change.Changes.ApplyTo(state.Limits);
        if (state.Limits.BlockPositions != blockPositions)
        {
            Packing.Reindex(state);
        }

        return default;
    }

    /// <summary>Whether a virtual host has no queue, and no message can be waiting in one of its exchanges.</summary>
    private bool IsEmpty(VirtualHostState host) =>
        host.Used(Resource.Queues) == 0 && (state.Queues.FirstOf(host) is null || host.Used(Resource.Messages) == 0);
}
