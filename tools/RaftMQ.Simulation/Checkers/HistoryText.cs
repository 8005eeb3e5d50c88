using System.Text;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>Formats operations for the error messages of the checks.</summary>
internal static class HistoryText
{
    private const int MaxBodyBytes = 20;

    public static string Of(Operation operation)
    {
        string end = operation.EndedAt == long.MaxValue ? string.Empty
            : operation.EndedAt.ToString(System.Globalization.CultureInfo.InvariantCulture);
        return $"#{operation.Number} of client {operation.Client} [{operation.InvokedAt}..{end}] {Asked(operation)}: "
            + Result(operation);
    }

    private static string Asked(Operation operation)
    {
        if (operation.Request is not { } request)
        {
            return "names";
        }

        IOperation asked = RequestIdentity.ReadAll(request).First().ReadOperation();
        string what = asked is Publish publish
            ? $"publish {Text(publish.Content.RoutingKey)} {Text(publish.Content.Body)}" : $"{asked}";
        return request is PublishListRequest list ? $"a list of {list.Count}, from {what}"
            : request.Key.IsEmpty ? what : $"{what} key {Text(request.Key)}";
    }

    private static string Result(Operation operation) => operation.Ending != Ending.Replied ? $"{operation.Ending}"
        : operation.Queues is { } queues ? $"[{string.Join(", ", queues)}] @{operation.Index}"
        : $"{operation.Result.Reply.Refusal} "
            + string.Join(' ', operation.Result.Messages.Select(message => Text(message.Content.Body)))
            + $"{string.Join(' ', operation.Result.Settled)} @{operation.Index}";

    private static string Text(ReadOnlyMemory<byte> bytes) =>
        Encoding.UTF8.GetString(bytes.Span[..Math.Min(bytes.Length, MaxBodyBytes)]);
}
