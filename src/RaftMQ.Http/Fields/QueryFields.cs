using System.Globalization;
using System.Text;
using Microsoft.Extensions.Primitives;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Routing;

namespace RaftMQ.Http.Fields;

/// <summary>
/// The parameters in the query of a request. One that is unknown is refused: a typing error must
/// not delete more than was meant.
/// </summary>
internal sealed class QueryFields : IFields
{
    private readonly IQueryCollection _query;

    private QueryFields(IQueryCollection query) => _query = query;

    /// <summary>Reads the query of a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="known">The names that parameters may have.</param>
    /// <exception cref="ProblemException">There is another parameter, or one is there
    /// twice.</exception>
    public static QueryFields Read(HttpRequest request, params IReadOnlyList<string> known)
    {
        foreach ((string name, StringValues values) in request.Query)
        {
            IReadOnlyList<string> all = known;
            if (!all.Contains(name))
            {
                string advice = all.Count == 0 ? "this request has none" : $"the parameters are {string.Join(", ", all)}";
                throw Refused(name, Reason.UnknownField, $"there is no parameter \"{name}\"", advice);
            }

            if (values.Count != 1)
            {
                throw Refused(name, Reason.BadValue, $"the parameter \"{name}\" is there {values.Count} times", "send it once");
            }
        }

        return new QueryFields(request.Query);
    }

    /// <inheritdoc/>
    public long? Number(string name, long min, long max) => TextOf(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            && number >= min && number <= max ? number
        : throw Refused(name, Reason.BadValue, $"the parameter \"{name}\" must be a whole number from {min} to {max}");

    /// <inheritdoc/>
    public byte[]? Text(string name) => TextOf(name) is { } text ? Encoding.UTF8.GetBytes(text) : null;

    /// <inheritdoc/>
    public bool Flag(string name, bool otherwise = false) => Word(name, "true", "false") is { } word ? word == "true" : otherwise;

    /// <summary>One of several words; null if the parameter is missing.</summary>
    /// <exception cref="ProblemException">It is something else.</exception>
    public string? Word(string name, params IReadOnlyList<string> words) => TextOf(name) is not { } text ? null
        : words.Contains(text) ? text
        : throw Refused(name, Reason.BadValue, $"the parameter \"{name}\" must be one of {string.Join(", ", words)}");

    private string? TextOf(string name) => _query.TryGetValue(name, out StringValues values) ? values[0] : null;

    private static ProblemException Refused(string name, Reason reason, string what, string? advice = null) =>
        new(Problem.Of(reason, what, advice) with { Field = name });
}
