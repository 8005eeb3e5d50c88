namespace RaftMQ.Queues.Entries;

/// <summary>
/// A request in a batch: flags (1 byte), an optional idempotency key, or an epoch with an optional fence, and one operation. A
/// request is applied atomically.
/// </summary>
public readonly struct Request
{
    /// <summary>The maximum size of an idempotency key, in bytes.</summary>
    public const int MaxKeyBytes = 255;

    private const byte HasKey = 1;
    private const byte HasEpoch = 2;
    private const byte HasEpochAndFence = 6;
    private const byte PartOfRestore = 8;

    private readonly ReadOnlyMemory<byte> _payload;
    private readonly int _start;

    private Request(ReadOnlyMemory<byte> payload, int start, int place, OperationKind kind, ReadOnlyMemory<byte> key)
    {
        (_payload, _start) = (payload, start);
        (Place, Kind, Key) = (place, kind, key);
    }

    /// <summary>The index of the request in the batch, from 0.</summary>
    public int Place { get; }

    public OperationKind Kind { get; }

    /// <summary>The client's idempotency key: a repeated request with this key is not executed again. Empty for none.</summary>
    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>
    /// The epoch that the publisher expects its virtual host to have. The epoch keeps pipelined publishes in order
    /// (src/RaftMQ.Broker/README.md#paused-publishers). The publish is refused with <see cref="Results.Refusal.StaleEpoch"/>
    /// unless this value equals the <see cref="VirtualHostInfo.Epoch"/> of its virtual host. Null disables the check.
    /// </summary>
    public uint? Epoch { get; private init; }

    /// <summary>
    /// Names the pipelined requests of one channel (src/RaftMQ.Broker/README.md#fences); 0 for none. After a publish with this id
    /// was refused as invalid, each later request with this id is refused with <see cref="Results.Refusal.StaleEpoch"/>. Needs an
    /// <see cref="Epoch"/>.
    /// </summary>
    public uint Fence { get; private init; }

    /// <summary>
    /// Whether the request creates something again that the trash has. It is refused if the trash would have to evict for it.
    /// Needs <see cref="ClusterFeatures.SparesRoom"/>.
    /// </summary>
    public bool IsPartOfRestore { get; private init; }

    /// <summary>The encoded operation.</summary>
    internal ReadOnlySpan<byte> OperationBytes => _payload.Span[_start..];

    internal PayloadReader Reader => new(_payload, _start + 1);

    internal OperationType Type => OperationType.Find(Kind)!;

    /// <summary>Encodes a request for <see cref="BatchWriter.TryAdd"/>.</summary>
    /// <param name="key">The idempotency key, at most 255 bytes; empty for none.</param>
    /// <param name="epoch">See <see cref="Epoch"/>. Only a publish without a key, or a settlement with a fence, has one.</param>
    /// <param name="fence">See <see cref="Fence"/>.</param>
    /// <exception cref="ArgumentException">A field is outside its limits, or the operation allows no key.</exception>
    public static byte[] Encode<T>(in T operation, ReadOnlySpan<byte> key = default, uint? epoch = null, uint fence = 0)
        where T : IOperation
    {
        var writer = new PayloadWriter();
        Write(writer, operation, key, epoch, fence);
        return writer.Complete();
    }

    /// <summary>The same request with <see cref="IsPartOfRestore"/>. It must have neither a key nor an epoch.</summary>
    public static byte[] AsPartOfRestore(ReadOnlySpan<byte> encoded)
    {
        Invariant.Require(encoded[0] == 0, "a part of a restore has no other flag");
        return [PartOfRestore, .. encoded[1..]];
    }

    /// <summary>Decodes the operation from the output of <see cref="Encode"/>.</summary>
    public static IOperation Decode(ReadOnlyMemory<byte> encoded)
    {
        TryRead(encoded, 0, 0, isChecked: true, out Request request);
        return request.ReadOperation();
    }

    /// <summary>Appends a request to a writer, and checks its fields.</summary>
    internal static void Write<T>(PayloadWriter writer, in T operation, ReadOnlySpan<byte> key, uint? epoch, uint fence)
        where T : IOperation
    {
        int start = writer.Count;
        writer.Byte((byte)((key.IsEmpty ? 0 : HasKey) | (epoch is null ? 0 : HasEpoch) | (fence == 0 ? 0 : HasEpochAndFence)));
        if (!key.IsEmpty)
        {
            writer.ShortBytes(key);
        }

        if (epoch is { } id)
        {
            writer.Number(id);
        }

        if (fence != 0)
        {
            ArgumentOutOfRangeException.ThrowIfEqual(epoch.HasValue, false);
            writer.Number(fence);
        }

        writer.Byte((byte)operation.Kind);
        operation.Write(writer);
        if (!TryRead(writer.Written, start, 0, isChecked: false, out _))
        {
            throw new ArgumentException($"a field of this {operation.Kind} is outside its limits", nameof(operation));
        }
    }

    /// <summary>Reads and boxes the operation.</summary>
    public IOperation ReadOperation() => Type.ReadBoxed(Reader);

    /// <summary>
    /// Returns the encoded operation, by which a repeated request is recognised. The trace context of a publish is left out,
    /// because each attempt of a client has its own span. See also <see cref="ClusterFeatures.IgnoresRepeatedOptions"/>.
    /// </summary>
    internal ReadOnlySpan<byte> ComparedBytes(ClusterFeatures features)
    {
        PayloadReader reader = Reader;
        IOperation compared;
        if (Kind == OperationKind.Publish)
        {
            Publish sent = OperationType.Read<Publish>(ref reader);
            Publish publish = features.IgnoresRepeatedOptions ? WithoutOptions(sent) : sent;
            byte[]? untraced = MessageProperties.WithoutTrace(publish.Content.Properties);
            if (untraced is null && publish.Content.Properties.Length == sent.Content.Properties.Length)
            {
                return OperationBytes;
            }

            compared = untraced is null ? publish : publish with { Content = publish.Content with { Properties = untraced } };
        }
        else if (Kind == OperationKind.Transaction && features.IgnoresRepeatedOptions)
        {
            Transaction transaction = OperationType.Read<Transaction>(ref reader);
            compared = transaction with { Publishes = [.. transaction.Publishes.Select(WithoutOptions)] };
        }
        else
        {
            return OperationBytes;
        }

        var writer = new PayloadWriter(OperationBytes.Length);
        writer.Byte((byte)Kind);
        compared.Write(writer);
        return writer.Written.Span;

        static Publish WithoutOptions(Publish publish) => publish with
        {
            Content = publish.Content with { Properties = PropertyBytes.WithoutOptions(publish.Content.Properties) },
        };
    }

    /// <summary>Reads a request that ends where <paramref name="payload"/> ends.</summary>
    /// <param name="payload">The payload of the entry, up to the end of the request.</param>
    /// <param name="start">Where the request begins.</param>
    /// <param name="place">The index of the request in the batch.</param>
    /// <param name="isChecked">Whether the request was validated before, so that the operation need not be read.</param>
    internal static bool TryRead(ReadOnlyMemory<byte> payload, int start, int place, bool isChecked, out Request request)
    {
        var reader = new PayloadReader(payload, start);
        byte flags = reader.Byte();
        ReadOnlyMemory<byte> key = (flags & HasKey) != 0 ? reader.ShortBytes() : default;
        uint? epoch = flags is HasEpoch or HasEpochAndFence ? reader.SmallNumber() : null;
        uint fence = flags == HasEpochAndFence ? reader.SmallNumber() : 0;
        reader.Require((flags is <= HasEpoch or PartOfRestore || fence != 0) && key.IsEmpty == (flags != HasKey));
        int operation = reader.Offset;
        var kind = (OperationKind)reader.Byte();
        request = new Request(payload, operation, place, kind, key)
        {
            Epoch = epoch,
            Fence = fence,
            IsPartOfRestore = flags == PartOfRestore,
        };
        if (isChecked)
        {
            return true;
        }

        if (OperationType.Find(kind) is not { } type)
        {
            return false;
        }

        reader.Require(key.IsEmpty || type.Traits.MayHaveKey);
        reader.Require(epoch is null || kind == OperationKind.Publish || (kind == OperationKind.Settle && fence != 0));
        type.Check(ref reader);
        return reader.IsValid && reader.IsAtEnd;
    }
}
