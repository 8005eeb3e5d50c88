namespace RaftMQ.Queues.Apply;

internal sealed class Runs(EngineState state, RequestScope scope, Subscribing subscribing, QueueRemoval removal, Claims claims)
{
    public RequestResult Execute(in OpenRun open)
    {
        NodeRunInfo? former = state.Runs.FindNode(open.Node);
        if ((former?.Id ?? 0) != open.Former)
        {
            return new RequestResult { Refusal = Refusal.NotLastRun };
        }

        RedeliveryWatermark watermark = open.MarksRedelivered && former is { HasEnded: false }
            ? new RedeliveryWatermark(state.LastIndex, state.NowMs)
            : former?.Watermark ?? default;
        Execute(new EndRun(open.Former));
        var run = new NodeRunInfo(open.Node, state.Runs.NextId++, open.Nonce, LastBatch: 0, HasEnded: false);
        state.Runs.Set(run with { LostAfterMs = open.LostAfterMs, Watermark = watermark });
        return new RequestResult { RunOpened = new(run.Id) };
    }

    public RequestResult Execute(in EndRun end)
    {
        scope.EndsSessions = true;
        if (state.Runs.FindRun(end.Run) is { HasEnded: false } run)
        {
            state.Runs.Set(run with { HasEnded = true });
            EndSessions(Holder.Of(end.Run, 0), Holder.Of(end.Run, uint.MaxValue), EventCause.NodeLost);
        }

        return default;
    }

    public RequestResult Execute(in EndSession end)
    {
        scope.EndsSessions = true;
        ulong session = Holder.Of(scope.Run, end.Session);
        EndSessions(session, session, end.HasBroken ? EventCause.ConnectionBroke : EventCause.None);
        return default;
    }

    private void EndSessions(ulong first, ulong last, EventCause cause)
    {
        foreach (Consumer consumer in state.Consumers.OfSessions(first, last))
        {
            subscribing.End(consumer, cause);
        }

        while (state.Queues.FirstOwnedFrom(first) is { } queue && queue.Owner <= last)
        {
            if (queue.Role == QueueRole.Session)
            {
                claims.Release(queue);
            }
            else
            {
                removal.Remove(queue, EventCause.OwnerLeft);
            }
        }
    }
}
