using System.Text.RegularExpressions;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>Answers questions about what a program has done, from its recording.</summary>
internal sealed class History(Recording recording)
{
    /// <summary>The steps that RabbitMQ did not refuse, in their order.</summary>
    public IReadOnlyList<Method> Accepted { get; } =
        [.. recording.Steps.Where((_, index) => !IsRefusal(recording.Observations[index]))];

    /// <summary>The names of all queues that the program has had.</summary>
    public IEnumerable<string> Queues => Declarations.Select(NameOf).Distinct();

    private IEnumerable<Method> Declarations =>
        Accepted.Where(step => step.Name == "queue.declare" && !step.Fields.Flag("passive"));

    public static bool IsRefusal(IEnumerable<Method> events) => events.Any(seen => seen.Fields.Integer("reply-code") >= 400);

    public bool IsQuorum(string queue) =>
        Declarations.LastOrDefault(step => NameOf(step) == queue)?.Arguments.Text("x-queue-type") == "quorum";

    /// <summary>The type of a queue, and the keys of all that <see cref="ValuesOf"/> finds.</summary>
    public HashSet<string> SettingsOf(string queue) =>
        [IsQuorum(queue) ? "quorum" : "classic", .. ValuesOf(queue).Select(s => s.Key)];

    /// <summary>The arguments of a queue without <c>x-</c>, and the keys of the policies whose patterns match it.</summary>
    public IEnumerable<(string Key, object? Value)> ValuesOf(string queue) =>
    [
        .. Declarations.Where(step => NameOf(step) == queue).SelectMany(step => step.Arguments)
            .Select(argument => (Regex.Replace(argument.Key, "^x-", ""), argument.Value)),
        .. Accepted.Where(step => step.Channel == 0 && Regex.IsMatch(queue, step.Fields.Text("pattern")))
            .SelectMany(step => step.Fields.Nested("definition")).Select(setting => (setting.Key, setting.Value)),
    ];

    private static string NameOf(Method declaration) => declaration.Fields.Text("alias") + declaration.Queue;
}
