namespace RaftMQ.Http.Connections;

/// <summary>The configurable limits for clients: the keys <c>http.…</c> in <c>docs/reference/configuration.md</c>.</summary>
public sealed record HttpOptions
{
    /// <summary>The maximum number of open connections. A further connection is refused with 429 and closed.</summary>
    public int MaxConnections { get; init; } = 4_096;

    public int MaxHeaderBytes { get; init; } = 16 * 1024;

    /// <summary>The timeout for receiving the header fields of a request, in milliseconds.</summary>
    public int HeadersTimeoutMs { get; init; } = 15_000;

    /// <summary>How long a connection may be idle between two requests, in milliseconds.</summary>
    public int KeepAliveMs { get; init; } = 130_000;

    /// <summary>
    /// The minimum transfer rate of a request body or a response body. It applies after <see cref="HttpLimits.DataRateGrace"/>
    /// and <see cref="HttpLimits.ResponseGrace"/>.
    /// </summary>
    public int MinDataBytesPerSecond { get; init; } = 240;
}
