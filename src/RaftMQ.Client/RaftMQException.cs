namespace RaftMQ.Client;

/// <summary>The cluster has refused a request, or no node has served the request in time.</summary>
public sealed class RaftMQException : Exception
{
    /// <summary>Creates an error that a mock of <see cref="IRaftMQClient"/> can throw.</summary>
    public RaftMQException(string message)
        : base(message)
    {
    }

    internal RaftMQException(ApiReply reply)
        : base(reply.Error is { Title: { } title, Detail: { } detail } ? $"{title.TrimEnd('.')}: {detail}" : reply.Problem)
    {
        Code = reply.Error?.Code;
        Status = (int?)reply.Status;
        IsTransient = reply.Kind is ReplyKind.Unavailable or ReplyKind.Unknown;
        IsOutcomeUnknown = reply.IsUncertain;
    }

    /// <summary>The error code, for example <c>no-such-queue</c>; null if no node has responded.</summary>
    public string? Code { get; init; }

    /// <summary>The HTTP status; null if no node has responded.</summary>
    public int? Status { get; init; }

    /// <summary>Whether the cluster was unavailable until <see cref="RaftMQClientOptions.RetryTimeout"/> ended.</summary>
    public bool IsTransient { get; init; }

    /// <summary>Whether the request may have been executed. If false, the request has had no effect.</summary>
    public bool IsOutcomeUnknown { get; init; }
}
