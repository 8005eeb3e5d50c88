namespace RaftMQ.Http.Connections;

/// <summary>
/// The fixed limits for clients (<c>docs/reference/http-api.md#limits</c>). <see cref="HttpOptions"/> has the configurable ones.
/// </summary>
public static class HttpLimits
{
    /// <summary>
    /// The maximum number of connections over <see cref="HttpOptions.MaxConnections"/> that stay open so that the node can refuse
    /// their first request. If one more connection arrives, the oldest is evicted.
    /// </summary>
    public const int MaxRefusedConnections = 64;

    /// <summary>
    /// The maximum number of connections that are being closed without a response. Further connections wait to be accepted.
    /// </summary>
    public const int MaxClosingConnections = 32;

    /// <summary>The maximum number of connections of the metrics port.</summary>
    public const int MaxMetricsConnections = 32;

    /// <summary>How many connections may be open in addition to <see cref="HttpOptions.MaxConnections"/>.</summary>
    public static int ConnectionsAboveMax => MaxRefusedConnections + MaxClosingConnections;

    /// <summary>The maximum size of a request line in bytes. A percent-encoded name of 255 bytes has up to 765 bytes.</summary>
    public const int MaxRequestLineBytes = 4 * 1024;

    public const int MaxHeaderCount = 64;

    /// <summary>A parsed parameter needs about 100 bytes, and may have only 2 in the request.</summary>
    public const int MaxQueryParameters = 128;

    /// <summary>The maximum number of buffered bytes for each connection and direction.</summary>
    public const int MaxBufferBytes = 64 * 1024;

    /// <summary>
    /// The maximum number of tokens (names, values and brackets) in the JSON of a request. Each token needs 12 bytes after
    /// parsing, and about three times as much during parsing.
    /// </summary>
    public const int MaxJsonTokens = 1_000_000;

    /// <summary>
    /// The upper bound for the size of a request body, whatever the limits of the cluster. The bound is twice the size of the
    /// broker's largest request, to allow for encoding: a typical text at most doubles in JSON, and Base64 needs four bytes for
    /// three.
    /// </summary>
    public const int LargestBodyBytes = 2 * MessageBroker.MaxRequestBytes;

    /// <summary>The time that a connection over the limit gets to send its request and to read the refusal.</summary>
    public static readonly TimeSpan RefusalTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a request body may be slower than <see cref="HttpOptions.MinDataBytesPerSecond"/>.</summary>
    public static readonly TimeSpan DataRateGrace = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long one write of a response may wait at least. If a program reads 10 kB/s on a fast link, TCP accepts nothing for
    /// 13 s at a time. Kestrel gives no credit for earlier bytes that were written through a pipe.
    /// </summary>
    public static readonly TimeSpan ResponseGrace = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The timeout for the first bytes of a connection on a shared port. These bytes show whether a client or a peer has
    /// connected.
    /// </summary>
    public static readonly TimeSpan SniffTimeout = TimeSpan.FromSeconds(15);

    // The maximum size of one byte after JSON escaping, as in \u0001.
    private const int LongestEscape = 6;

    // Space for braces, field names, white space, and a few unknown fields.
    private const int BodyOverheadBytes = 4 * 1024;

    private const int EscapedMegabyte = (LongestEscape * 1024 * 1024) + BodyOverheadBytes;

    /// <summary>
    /// Returns the maximum size of a request body in bytes: the largest message and topic that the cluster accepts, fully
    /// escaped, but at most <see cref="LargestBodyBytes"/>.
    /// </summary>
    public static int MaxBodyBytes(EngineLimits limits) => Math.Min(
        LargestBodyBytes, (LongestEscape * (limits.MaxMessageBytes + QueueName.MaxBytes)) + BodyOverheadBytes);

    /// <summary>
    /// Returns the maximum size of a definitions file in bytes: an eighth of the budget for clients, because the parsed file
    /// needs several times its size. The result is between <see cref="MaxBodyBytes"/> and <see cref="LargestBodyBytes"/>.
    /// </summary>
    public static int MaxDefinitionBytes(EngineLimits limits, long clientBytes) =>
        (int)Math.Clamp(clientBytes / 8, MaxBodyBytes(limits), LargestBodyBytes);

    /// <summary>
    /// Returns the maximum size of a JSON body in bytes. This is <see cref="MaxBodyBytes"/>, capped at a quarter of the budget
    /// for clients, because a body briefly needs four times its size. The cap always allows twice the largest message, and a
    /// fully escaped message of 1 MiB if that is at most half of the budget.
    /// </summary>
    public static int MaxJsonBytes(EngineLimits limits, long clientBytes) => (int)Math.Min(
        MaxBodyBytes(limits),
        Math.Max(
            Math.Clamp(EscapedMegabyte, clientBytes / 4, clientBytes / 2), (2L * limits.MaxMessageBytes) + BodyOverheadBytes));
}
