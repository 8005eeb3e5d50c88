using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// Checks that the publishes of a connection take effect in the order of sending, even if an entry is applied only in part (I18).
/// Also checks lists of publishes, which may be applied in several entries. The check can find each publish in the log, because
/// publishes without a key are sent once and have unique bodies.
/// </summary>
internal static class PublishOrderCheck
{
    /// <returns>The first problem, or null.</returns>
    public static Finding? Check(History history, Replay replay)
    {
        var places = new Dictionary<RequestIdentity, int>();
        for (int place = 0; place < replay.Requests.Count; place++)
        {
            places.TryAdd(replay.Requests[place].Identity, place);
        }

        var lastOfConnections = new Dictionary<((int, ulong) Process, RequestClient Client), int>();
        foreach (Operation operation in history.Operations)
        {
            if (operation is not { Request: { Kind: OperationKind.Publish, Key.IsEmpty: true } request, Process.Node: not 0 })
            {
                continue;
            }

            int[] found =
                [.. RequestIdentity.ReadAll(request).Select(each => places.GetValueOrDefault(RequestIdentity.Of(each), -1))];
            int[] applied = [.. found.TakeWhile(place => place >= 0)];
            int[] all = [lastOfConnections.GetValueOrDefault((operation.Process, request.Client), -1), .. applied];
            lastOfConnections[(operation.Process, request.Client)] = all[^1];
            string? problem = found.Skip(applied.Length).Any(place => place >= 0) ? "the log has the list with a gap"
                : all.Zip(all.Skip(1)).Any(pair => pair.First >= pair.Second) ? "it has overtaken a publish of its connection"
                : request is PublishListRequest && operation.Ending == Ending.Replied
                    ? CheckReply(operation, [.. applied.Select(place => replay.Requests[place])])
                    : null;
            if (problem is not null)
            {
                return new Finding("I18", $"{HistoryText.Of(operation)}; {problem}");
            }
        }

        return null;
    }

    private static string? CheckReply(Operation list, AppliedRequest[] applied)
    {
        RequestResult[] replies = [.. applied.Select(each => each.Reply)];
        RequestResult[] expected = replies.Any(reply => reply is not { Refusal: Refusal.None, FullQueue: null }) ? replies : [];
        Array.ForEach(applied, each => each.Attempt = list);
        return applied.Length < ((PublishListRequest)list.Request!).Count ? "the log lacks a publish of the list"
            : applied[^1].Index != list.Index ? $"its last publish is at {applied[^1].Index}"
            : !list.Result.Published.Select(Replay.Comparable).SequenceEqual(expected) ? "the model has other results"
            : null;
    }
}
