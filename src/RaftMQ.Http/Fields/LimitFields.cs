using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Fields;

/// <summary>
/// The limits of a cluster as JSON: <c>{"maxQueues": 10000, …}</c>. They have the names of the
/// section <c>limits</c> in the configuration file.
/// </summary>
internal static class LimitFields
{
    private const string Example = """{"maxMessageBytes": 2097152}""";

    private static readonly string[] _names = [.. ClusterLimits.All.Select(ClusterLimits.NameOf)];

    /// <summary>Every limit with its value.</summary>
    public static Dictionary<string, long> Of(EngineLimits limits) =>
        ClusterLimits.All.ToDictionary(ClusterLimits.NameOf, limit => limits[limit]);

    /// <summary>Reads a change of some limits.</summary>
    /// <param name="body">The body of the request.</param>
    /// <param name="current">The limits in force: the changed ones must fit to the others.</param>
    /// <exception cref="ProblemException">The body does not change limits, or not to allowed
    /// values.</exception>
    public static LimitChanges Read(ReadOnlySpan<byte> body, EngineLimits current)
    {
        JsonFields fields = JsonFields.Read(body, Example, _names);
        var changes = new LimitChanges();
        EngineLimits changed = current;
        foreach (EngineLimit limit in ClusterLimits.All.Where(limit => fields.Has(ClusterLimits.NameOf(limit))))
        {
            long value = fields.Number(ClusterLimits.NameOf(limit), ClusterLimits.RangeOf(limit))!.Value;
            changes.Set(limit, value);
            changed = changed.With(limit, value);
        }

        return ClusterLimits.CheckMaxBytes(changed) is { } wrong
            ? throw new ProblemException(new Problem(Reason.BadLimit, $"the setting limits.maxBytes: {wrong}"))
            : _names.Any(fields.Has) ? changes
            : throw new ProblemException(Problem.Of(Reason.MissingField, "the body names no limit", $"send {Example}"));
    }
}
