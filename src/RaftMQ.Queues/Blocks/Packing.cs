namespace RaftMQ.Queues.Blocks;

/// <summary>Packs long queues after each request (src/RaftMQ.Queues/README.md#packed-blocks).</summary>
internal sealed class Packing(EngineState state, RequestScope scope)
{
    /// <summary>
    /// Tests use tiny blocks, so that each rule meets packed messages. Such blocks never free memory, so they are made anyway
    /// while the memory has no limit.
    /// </summary>
    private bool NeedsGain => state.Features.PacksOnlyWithGain
        && (state.Limits.BlockPositions == Block.MaxPositions || state.MemoryLimit < EngineLimits.Highest);

    /// <summary>
    /// Whether packing is worth an entry of its own. In cluster version 4, it may be what has filled the memory. It then waits
    /// for the next version.
    /// </summary>
    public static bool IsDue(EngineState state) => (state.Queues.FirstToPack is not null || state.Trash.FirstToPack is not null)
        && (state.Features.PacksOnlyWithGain || state.MemoryBytes <= state.Limits.MaxMemoryBytes);

    /// <summary>Finds what needs packing after a change of the cluster version or of the size of blocks.</summary>
    public static void Reindex(EngineState state)
    {
        foreach (Queue queue in state.Queues.InOrder)
        {
            state.Queues.Reindex(queue);
        }

        foreach (TrashEntry entry in state.Trash.InOrder)
        {
            state.Trash.MarkChanged(entry);
        }
    }

    /// <summary>Does a bounded part of the packing. The next request or <see cref="AdvanceTime"/> goes on.</summary>
    public void Continue()
    {
        long maxWork = scope.Work + QueueMessages.MaxPackingSteps;
        while (state.Queues.FirstToPack is { } queue && scope.Work < maxWork)
        {
            Pack(queue);
            state.Queues.Reindex(queue);
        }

        while (state.Trash.FirstToPack is { } entry && scope.Work < maxWork)
        {
            entry.RequireLoaded();
            Pack(entry.Queue!);
            state.Trash.MarkChanged(entry);
        }
    }

    private void Pack(Queue queue) => scope.Work += queue.Messages.Pack(
        state.LastIndex, NeedsGain, position => scope.Results.Unshared.Add((scope.Place, new MessageHandle(queue.Id, position))));
}
