using RaftMQ.Broker;
using RaftMQ.Node;
using RaftMQ.Queues;

namespace RaftMQ.Http.Connections;

/// <summary>
/// The fixed limits for clients (<c>docs/reference/limits.md</c>). <see cref="HttpOptions"/> has the configurable limits.
/// </summary>
public static class HttpLimits
{
    /// <summary>
    /// The most connections over <see cref="HttpOptions.MaxConnections"/> that wait for their first bytes. A further connection
    /// evicts the oldest.
    /// </summary>
    public const int MaxRefusedConnections = 64;

    /// <summary>The most connections that are being closed without a response. Further connections wait to be accepted.</summary>
    public const int MaxClosingConnections = 32;

    /// <summary>How many connections may be open in addition to <see cref="HttpOptions.MaxConnections"/>.</summary>
    public static int ConnectionsAboveMax => MaxRefusedConnections + MaxClosingConnections;

    /// <summary>The longest request line. A percent-encoded name of 255 bytes has 765 bytes.</summary>
    public const int MaxRequestLineBytes = 4 * 1024;

    /// <summary>The most header fields of a request.</summary>
    public const int MaxHeaderCount = 64;

    /// <summary>Bytes that wait to be read or sent, per connection and direction.</summary>
    public const int MaxBufferBytes = 64 * 1024;

    /// <summary>Larger bodies count towards <see cref="HttpOptions.MaxLargeBodyBytes"/>.</summary>
    public const int SmallBodyBytes = BodyBudget.SmallBytes;

    /// <summary>How deep the JSON of a request may be nested.</summary>
    public const int MaxJsonDepth = 16;

    /// <summary>
    /// The most names, values and brackets in the JSON of a request. Each token needs 12 bytes after parsing, and about three
    /// times as much during parsing.
    /// </summary>
    public const int MaxJsonTokens = 1_000_000;

    /// <summary>
    /// As <see cref="MaxJsonTokens"/>, for an import of definitions. A cluster at its default limits exports about two million
    /// tokens.
    /// </summary>
    public const int MaxDefinitionTokens = 3_000_000;

    /// <summary>
    /// The largest body that any cluster accepts. JSON needs at most twice the bytes of a usual text, and four bytes for three in
    /// Base64.
    /// </summary>
    public const int LargestBodyBytes = 2 * MessageBroker.MaxRequestBytes;

    /// <summary>How long a connection over the limit has to read its refusal.</summary>
    public static readonly TimeSpan RefusalPatience = TimeSpan.FromSeconds(1);

    /// <summary>How long a body may be slower than <see cref="HttpOptions.MinDataBytesPerSecond"/>.</summary>
    public static readonly TimeSpan DataRateGrace = TimeSpan.FromSeconds(5);

    /// <summary>How long a connection on a shared port may take to show whether it is a client or a peer.</summary>
    public static readonly TimeSpan SniffTimeout = TimeSpan.FromSeconds(15);

    // JSON may write a byte as six: \u0001.
    private const int LongestEscape = 6;

    // Space for braces, field names, white space, and a few unknown fields.
    private const int BodyOverheadBytes = 4 * 1024;

    /// <summary>
    /// The largest request body: the largest message and topic that the cluster accepts, fully escaped, but at most
    /// <see cref="LargestBodyBytes"/>.
    /// </summary>
    public static int MaxBodyBytes(EngineLimits limits) => Math.Min(
        LargestBodyBytes, (LongestEscape * (limits.MaxMessageBytes + QueueName.MaxBytes)) + BodyOverheadBytes);

    /// <summary>
    /// As <see cref="MaxBodyBytes"/>, but at most the memory for large bodies, because a body is copied while it is parsed.
    /// Twice the largest message is always allowed.
    /// </summary>
    public static int MaxJsonBytes(EngineLimits limits, HttpOptions options) => (int)Math.Min(
        MaxBodyBytes(limits), Math.Max(options.MaxLargeBodyBytes, (2L * limits.MaxMessageBytes) + BodyOverheadBytes));
}
