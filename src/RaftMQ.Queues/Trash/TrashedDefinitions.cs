namespace RaftMQ.Queues.Trash;

/// <summary>
/// What a deleted virtual host or exchange has consisted of, as the requests that create it again. So a restore obeys the same
/// rules and limits as any client, and the trash needs no format of its own for each kind of object. Immutable.
/// </summary>
public sealed class TrashedDefinitions
{
    private TrashedDefinitions(ImmutableList<byte[]> requests, long encodedBytes, ulong hash) =>
        (Requests, EncodedBytes, Hash) = (requests, encodedBytes, hash);

    public static TrashedDefinitions None { get; } = new([], 0, 0);

    public int Count => Requests.Count;

    /// <summary>Each is an output of <see cref="Request.Encode"/>.</summary>
    internal ImmutableList<byte[]> Requests { get; }

    /// <summary>An upper bound for the size in a snapshot.</summary>
    internal long EncodedBytes { get; }

    internal ulong Hash { get; }

    internal long MemoryBytes => EncodedBytes + ((long)Count * Footprint.TrashedDefinition);

    /// <summary>The requests in the order of the removal, for a virtual host that may have a new id.</summary>
    public IEnumerable<IOperation> For(uint host) => Requests.Select(encoded => Request.Decode(encoded) switch
    {
        CreateVirtualHost create => (IOperation)create,
        ChangeVirtualHostLimits change => change with { VirtualHost = host },
        SetPermission set => new SetPermission(set.Permission with { VirtualHost = host }),
        SetTopicPermission set => new SetTopicPermission(set.Permission with { VirtualHost = host }),
        SetPolicy set => new SetPolicy(set.Policy with { VirtualHost = host }),
        DeclareExchange declare => declare with { VirtualHost = host },
        DeclareQueue declare => declare with { Queue = declare.Queue with { VirtualHost = host } },
        PauseQueue pause => pause with { Queue = pause.Queue with { VirtualHost = host } },
        Bind bind => bind with { VirtualHost = host },
        var other => throw new InvalidOperationException($"{other.Kind} defines nothing"),
    });

    internal TrashedDefinitions With(byte[] request)
    {
        const int LengthBytes = 5;
        ulong hash = RecordHash.Of(HashSeeds.Trash, Hash, RecordHash.OfBytes(HashSeeds.Trash, request));
        return new TrashedDefinitions(Requests.Add(request), EncodedBytes + LengthBytes + request.Length, hash);
    }
}
