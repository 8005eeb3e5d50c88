namespace RaftMQ.Queues.VirtualHosts;

/// <summary>
/// Removes the contents of deleted virtual hosts, and the messages and bindings that deleted queues and exchanges have left
/// behind. Each call does a bounded amount of work.
/// </summary>
internal sealed class Cleanup(
    EngineState state, RequestScope scope, QueueRemoval removal, WaitingLists waiting, Trashing trashing,
    DefinitionTrashing definitions)
{
    /// <summary>Continues the cleanup, within the budget of one <see cref="AdvanceTime"/>.</summary>
    public void Continue()
    {
        int work = state.Limits.WorkPerAdvance / 2;
        while (work > 0 && state.VirtualHosts.FirstDeleted is { } host)
        {
            work = Remove(host, work);
        }

        Topology topology = state.Topology;
        while (topology.MayRemove && topology.FirstDeleted is { } exchange)
        {
            topology.RemoveDead(exchange.Bindings);
            topology.Remove(exchange);
        }

        while (work > 0 && topology.MayRemove && state.Queues.FirstPendingCleanup is { } queue)
        {
            topology.RemoveDead(queue.Bindings);
            TrashEntry? entry = state.Trash.FindOpen(queue.Id);
            for (; work > 0 && queue.Messages.TryGetFrom(0, out StoredMessage stored); work--)
            {
                scope.Work += Work.Message;
                if (entry is not null)
                {
                    trashing.Take(entry, queue, stored);
                }

                queue.Messages.Remove(stored);
                waiting.Remove(queue, stored);
                queue.Messages.Forget(stored.Position, stored.Message);
            }

            trashing.Close(queue.Messages.Count == 0 ? entry : null);
            state.Queues.UpdatePendingCleanup(queue);
        }
    }

    /// <summary>Removes bindings, then queues, then exchanges, then policies, and finally the virtual host.</summary>
    /// <returns>The remaining budget.</returns>
    public int Remove(VirtualHostState host, int work)
    {
        for (; work > 0; work--)
        {
            if (state.Topology.FirstBindingOf(host) is { } binding)
            {
                definitions.OnCleanup(binding);
                state.Topology.Unlink(binding);
            }
            else if (state.Queues.FirstOf(host) is { } queue)
            {
                work -= queue.Consumers.Count;
                removal.Remove(queue);
            }
            else if (state.Topology.FirstExchangeOf(host) is { } exchange)
            {
                definitions.OnCleanup(exchange);
                state.Topology.Remove(exchange);
            }
            else if (state.Policies.FirstOf(host.Id) is { } policy)
            {
                scope.Work += Work.Definition;
                definitions.OnCleanup(policy);
                state.Policies.Replace(policy, null);
            }
            else
            {
                definitions.OnCleanupEnded(host.Id);
                state.VirtualHosts.Remove(host);
                state.Events.OnDeleted(host);
                return work - 1;
            }
        }

        return work;
    }
}
