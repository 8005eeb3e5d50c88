using System.Text;
using Microsoft.Extensions.Primitives;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;

namespace RaftMQ.Http.Metrics;

/// <summary>
/// The queues that a request to <c>/metrics</c> asks for. Both parameters may be repeated, which
/// is how Prometheus sends lists.
/// </summary>
internal sealed class QueueSelection
{
    private const string Queue = "queue";
    private const string Host = "vhost";
    private const int MaxValues = 100;

    private readonly (byte[] Text, bool IsPrefix)[] _names;
    private readonly StringValues _hosts;

    private QueueSelection(StringValues names, StringValues hosts)
    {
        _names = [.. names.Select(name => name!.EndsWith('*') ? (Utf8(name[..^1]), true) : (Utf8(name), false))];
        _hosts = hosts;
    }

    /// <summary>Reads the query; null if it asks for the totals.</summary>
    /// <exception cref="ProblemException">A parameter is unknown or repeated too often.</exception>
    public static QueueSelection? Read(IQueryCollection query)
    {
        foreach ((string name, StringValues values) in query)
        {
            Problem? problem = name is not (Queue or Host)
                ? Problem.Of(Reason.UnknownField, $"there is no parameter \"{name}\"", $"the parameters are {Queue}, {Host}")
                : values.Count > MaxValues
                ? Problem.Of(Reason.BadValue, $"\"{name}\" is there {values.Count} times", $"{MaxValues} are allowed")
                : null;
            if (problem is not null)
            {
                throw new ProblemException(problem with { Field = name });
            }
        }

        return query.Count == 0 ? null : new QueueSelection(query[Queue], query[Host]);
    }

    public bool HasHost(string name) => _hosts.Count == 0 || _hosts.Contains(name);

    public bool HasQueue(QueueName queue)
    {
        foreach ((byte[] text, bool isPrefix) in _names)
        {
            if (isPrefix ? queue.Utf8.Span.StartsWith(text) : queue.Utf8.Span.SequenceEqual(text))
            {
                return true;
            }
        }

        return _names.Length == 0;
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);
}
