using System.Text;
using Microsoft.Extensions.Primitives;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Routing;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Http.Requests;

/// <summary>
/// The <c>Idempotency-Key</c> header: the name by which a repeated request is recognised.
/// </summary>
internal static class RequestKey
{
    /// <summary>Reads the key; empty for none.</summary>
    /// <exception cref="ProblemException">The header is malformed.</exception>
    public static byte[] Read(HttpRequest request)
    {
        if (!request.Headers.TryGetValue(HeaderNames.IdempotencyKey, out StringValues values))
        {
            return [];
        }

        if (values.Count != 1)
        {
            throw Refused($"the header stands {values.Count} times");
        }

        string value = values[0] ?? "";
        if (value.Length is 0 or > Request.MaxKeyBytes)
        {
            throw Refused($"it has {value.Length} characters");
        }

        foreach (char character in value)
        {
            if (character is < '!' or > '~')
            {
                throw Refused(character == ' ' ? "it holds a space" : $"it holds U+{(int)character:X4}");
            }
        }

        return request.HttpContext.Caller().KeyOf(Encoding.ASCII.GetBytes(value));
    }

    /// <summary>Refuses a key.</summary>
    /// <param name="what">What is wrong with it.</param>
    public static ProblemException Refused(string what) => new(new Problem(Reason.BadIdempotencyKey, what));
}
