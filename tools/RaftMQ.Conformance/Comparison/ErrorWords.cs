using System.Text.RegularExpressions;
using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>RaftMQ's error texts must begin with RabbitMQ's words, because programs match them.</summary>
internal static partial class ErrorWords
{
    /// <summary>The name of the event that reports other words.</summary>
    public const string Event = "error.text";

    /// <summary>Compares the error texts of a step whose events are equal; null if they begin with the same words.</summary>
    public static Difference? Compare(Recording recording, int index, IReadOnlyList<string> ours) =>
        recording.ErrorTexts.ElementAtOrDefault(index)?.FirstOrDefault(
            theirs => !ours.Any(text => BeginsLike(text, theirs) || NamesSecondFault(recording, index, text, theirs)))
            is { } missing
            ? new Difference(recording, index, [
                .. recording.Observations[index],
                new(0, Event, new Table { ["rabbitmq"] = missing, ["raftmq"] = string.Join(" | ", ours) })])
            : null;

    /// <summary>Whether the step has two faults, and RaftMQ names the one that RabbitMQ would find second.</summary>
    private static bool NamesSecondFault(Recording recording, int index, string ours, string theirs)
    {
        Method step = recording.Steps[index];
        if (step.Name == "queue.delete")
        {
            return step.Fields.Flag("if-unused") && ours.Contains(" in use", StringComparison.Ordinal)
                && theirs.EndsWith(" not empty", StringComparison.Ordinal);
        }

        if (step.Fields.Text("type") == "x-local-random")
        {
            return ours.Contains("unknown exchange type", StringComparison.Ordinal);
        }

        string named = NamedArgument().Match(ours).Groups[1].Value;
        return theirs.Contains("inequivalent arg", StringComparison.Ordinal) && recording.Steps.Take(index).Any(earlier =>
            earlier.Name == step.Name && earlier.Queue == step.Queue
            && earlier.Fields.Text("exchange") == step.Fields.Text("exchange")
            && !Equals(earlier.Arguments.GetValueOrDefault(named), step.Arguments.GetValueOrDefault(named)));
    }

    /// <summary>RabbitMQ calls an exchange type invalid instead of unknown if Erlang happens to have such an atom.</summary>
    private static bool BeginsLike(string ours, string theirs) => ours.StartsWith(
        Details().Replace(theirs, "").Replace("invalid exchange type", "unknown exchange type", StringComparison.Ordinal),
        StringComparison.Ordinal);

    /// <summary>What follows the first clause. It often has terms of Erlang.</summary>
    [GeneratedRegex("([:;.] | <<| [(]| of queue type).*", RegexOptions.Singleline)]
    private static partial Regex Details();

    [GeneratedRegex(" arg '([^']+)'")]
    private static partial Regex NamedArgument();
}
