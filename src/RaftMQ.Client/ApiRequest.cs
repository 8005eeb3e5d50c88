namespace RaftMQ.Client;

/// <summary>A request to a node.</summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="Path">The path below <c>/v1/</c>, percent-encoded.</param>
internal sealed record ApiRequest(HttpMethod Method, string Path)
{
    /// <summary>The JSON of the body, if there is one.</summary>
    public ReadOnlyMemory<byte>? Body { get; init; }

    /// <summary>
    /// The <c>Idempotency-Key</c>. With it, the cluster carries out a repeated request only once. A
    /// second deletion would find nothing.
    /// </summary>
    public string? Key { get; init; } = Method == HttpMethod.Delete ? NewKey() : null;

    /// <summary>Whether sending the request a second time does no harm.</summary>
    public bool IsRepeatable { get; init; } = true;

    public static string NewKey() => Guid.NewGuid().ToString();
}
