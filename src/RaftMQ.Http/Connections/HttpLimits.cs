using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Queues;

namespace RaftMQ.Http.Connections;

/// <summary>
/// What one client may take of a node, as far as nobody has a reason to change it; the rest is in
/// <see cref="HttpOptions"/>. Listed in <c>docs/reference/limits.md</c>.
/// </summary>
public static class HttpLimits
{
    /// <summary>
    /// Connections over <see cref="HttpOptions.MaxConnections"/> that wait for their client's first
    /// bytes; for a further one the oldest is closed.
    /// </summary>
    public const int MaxRefusedConnections = 64;

    /// <summary>
    /// Connections that are being closed without an answer at a time; a further one is not accepted
    /// yet.
    /// </summary>
    public const int MaxClosingConnections = 32;

    /// <summary>What may be open beside <see cref="HttpOptions.MaxConnections"/>.</summary>
    public static int ConnectionsAboveMax => MaxRefusedConnections + MaxClosingConnections;

    /// <summary>
    /// The first line of a request in bytes: a topic of 255 bytes, percent-encoded, is 765.
    /// </summary>
    public const int MaxRequestLineBytes = 4 * 1024;

    /// <summary>Header fields of a request.</summary>
    public const int MaxHeaderCount = 64;

    /// <summary>Bytes that wait to be read or sent, per connection and direction.</summary>
    public const int MaxBufferBytes = 64 * 1024;

    /// <summary>
    /// Bodies larger than this are counted in <see cref="HttpOptions.MaxLargeBodyBytes"/>.
    /// </summary>
    public const int SmallBodyBytes = BodyBudget.SmallBytes;

    /// <summary>How deep the JSON of a request may be nested.</summary>
    public const int MaxJsonDepth = 16;

    /// <summary>
    /// The most names, values and brackets in the JSON of a request. Each takes 12 bytes after
    /// parsing, and about three times as much during it.
    /// </summary>
    public const int MaxJsonTokens = 1_000_000;

    /// <summary>
    /// As <see cref="MaxJsonTokens"/>, for an import of definitions. A cluster at its default
    /// limits exports about two million.
    /// </summary>
    public const int MaxDefinitionTokens = 3_000_000;

    /// <summary>
    /// The largest body that any cluster takes. JSON needs at most twice the bytes of a usual text,
    /// and four bytes for three in Base64.
    /// </summary>
    public const int LargestBodyBytes = 2 * LogEntry.MaxPayloadBytes;

    /// <summary>How long a connection that is one too many has to take its refusal.</summary>
    public static readonly TimeSpan RefusalPatience = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a body may be slower than <see cref="HttpOptions.MinDataBytesPerSecond"/>.
    /// </summary>
    public static readonly TimeSpan DataRateGrace = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a connection on a port shared with peers may leave open what it is.
    /// </summary>
    public static readonly TimeSpan SniffTimeout = TimeSpan.FromSeconds(15);

    // JSON may write a byte as six: \u0001.
    private const int LongestEscape = 6;

    // Space for braces, field names, white space, and a few unknown fields.
    private const int BodyOverheadBytes = 4 * 1024;

    /// <summary>
    /// The largest body of a request in bytes: the largest message and topic that the cluster
    /// takes, in their longest spelling, but at most <see cref="LargestBodyBytes"/>.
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
