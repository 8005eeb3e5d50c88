using System.Text.RegularExpressions;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>RaftMQ's error texts must begin with RabbitMQ's words, because programs match them.</summary>
internal static partial class ErrorWords
{
    /// <summary>The name of the event that reports other words.</summary>
    public const string Event = "error.text";

    /// <summary>
    /// Compares the error texts of a step whose events are equal; null if they begin with the same words. RaftMQ refuses the type
    /// <c>x-local-random</c>, which it lacks, before it looks for the fault that RabbitMQ names.
    /// </summary>
    public static Difference? Compare(Recording recording, int index, IReadOnlyList<string> ours) =>
        recording.Steps[index].Fields.Text("type") != "x-local-random"
        && recording.ErrorTexts.ElementAtOrDefault(index)?.FirstOrDefault(theirs => !ours.Any(text => BeginsLike(text, theirs)))
            is { } missing
            ? new Difference(recording, index, [
                .. recording.Observations[index],
                new(0, Event, new Table { ["rabbitmq"] = missing, ["raftmq"] = string.Join(" | ", ours) })])
            : null;

    /// <summary>RabbitMQ calls an exchange type invalid instead of unknown if Erlang happens to have such an atom.</summary>
    private static bool BeginsLike(string ours, string theirs) => ours.StartsWith(
        Details().Replace(theirs, "").Replace("invalid exchange type", "unknown exchange type", StringComparison.Ordinal),
        StringComparison.Ordinal);

    /// <summary>What follows the first clause. It often has terms of Erlang.</summary>
    [GeneratedRegex("([:;.] | <<| [(]| of queue type).*", RegexOptions.Singleline)]
    private static partial Regex Details();
}
