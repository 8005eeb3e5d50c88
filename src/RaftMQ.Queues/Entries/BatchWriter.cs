using RaftMQ.Memory;

namespace RaftMQ.Queues.Entries;

/// <summary>Packs requests of one node into log entries.</summary>
public sealed class BatchWriter
{
    public const int MaxRequests = 1_024;

    /// <summary>The default size limit for a batch of several requests: 256 KiB.</summary>
    public const int DefaultMaxBytes = 256 * 1024;

    /// <summary>The maximum number of bytes by which an entry with a single request is larger than that request.</summary>
    public const int OverheadBytes =
        Batch.HeaderBytes + UserPrefixBytes + MaxUserBytes + MaxClientBytes + MaxLengthBytes;

    /// <summary>The maximum size of a user name, in bytes of UTF-8.</summary>
    public const int MaxUserBytes = byte.MaxValue;

    private const int UserPrefixBytes = 2;
    private const int ClientPrefixBytes = 3;
    private const int MaxClientBytes = ClientPrefixBytes + (2 * ClientLabel.MaxTextBytes);
    private const int MaxLengthBytes = 5;

    /// <summary>Only a request with a large body exceeds this size. A list of small messages does not.</summary>
    private const int MaxBufferedBytes = 32 * 1024;

    private static readonly byte[] Header = new byte[Batch.HeaderBytes];

    private readonly PayloadWriter _writer = new();

    /// <summary>The large requests, and their places among the bytes of the writer. They are copied only once.</summary>
    private readonly List<(int At, ReadOnlyMemory<byte> Bytes)> _large = [];
    private int _largeBytes;

    private string _user = "";
    private ClientLabel _client = ClientLabel.None;

    public BatchWriter() => _writer.Bytes(Header);

    /// <summary>
    /// The maximum size of a batch of several requests, in bytes. A larger request has a batch of its own. Default 256 KiB.
    /// </summary>
    public int MaxBytes { get; init; } = DefaultMaxBytes;

    public int Count { get; private set; }

    /// <summary>Adds a request.</summary>
    /// <param name="request">The output of <see cref="Request.Encode"/>. It must not change until the batch is complete.</param>
    /// <param name="user">The user who sent the request, at most <see cref="MaxUserBytes"/>; empty for the node itself.</param>
    /// <param name="client">The client of that user; null to leave it unnamed.</param>
    /// <returns>False if the request does not fit: complete this batch first. An empty batch accepts any request.</returns>
    public bool TryAdd(ReadOnlyMemory<byte> request, string user = "", ClientLabel? client = null)
    {
        if (!TryBegin(1, MaxLengthBytes + request.Length, user, client ?? ClientLabel.None))
        {
            return false;
        }

        _writer.Number(request.Length);
        Write(request);
        Count++;
        return true;
    }

    /// <summary>Adds all requests of a list.</summary>
    /// <param name="requests">The output of <see cref="RequestList.Complete"/>. It must not change either.</param>
    /// <param name="user">The user who sent the requests, at most <see cref="MaxUserBytes"/>; empty for the node itself.</param>
    /// <param name="client">The client of that user; null to leave it unnamed.</param>
    /// <returns>False if the requests do not fit: complete this batch first.</returns>
    public bool TryAddList(ReadOnlyMemory<byte> requests, int count, string user = "", ClientLabel? client = null)
    {
        if (!TryBegin(count, requests.Length, user, client ?? ClientLabel.None))
        {
            return false;
        }

        Write(requests);
        Count += count;
        return true;
    }

    /// <summary>Completes the batch and returns its payload. The writer is empty afterwards.</summary>
    /// <param name="run">The run of this node, from 1.</param>
    /// <param name="number">The sequence number of the batch in its run, from 1.</param>
    public byte[] Complete(uint run, ulong number)
    {
        byte[] payload = _large.Count == 0 ? _writer.Complete() : CompleteWithLarge();
        payload[0] = Batch.Format;
        BinaryPrimitives.WriteUInt32LittleEndian(payload.AsSpan(1), run);
        BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(1 + sizeof(uint)), number);
        _writer.Bytes(Header);
        (Count, _user, _client) = (0, "", ClientLabel.None);
        return payload;
    }

    /// <summary>Encodes one operation as the payload of an entry that belongs to no run.</summary>
    /// <param name="operation">An <see cref="OpenRun"/>, <see cref="EndRun"/>, <see cref="AdvanceTime"/>,
    /// <see cref="ForwardDeadLetters"/> or <see cref="ChangeLimits"/>.</param>
    public static byte[] Alone<T>(in T operation)
        where T : IOperation
    {
        if (OperationTraits.Of(operation.Kind).Placement == Placement.InRun)
        {
            throw new ArgumentException($"{operation.Kind} belongs to a run", nameof(operation));
        }

        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(operation));
        return writer.Complete(0, 0);
    }

    /// <summary>Returns whether the requests fit. If they fit, writes the user and the client if these have changed.</summary>
    private bool TryBegin(int requests, int bytes, string user, ClientLabel client)
    {
        (bool isNewUser, bool isNewClient) = (user != _user, client != _client);
        bytes += isNewUser ? UserPrefixBytes + Encoding.UTF8.GetByteCount(user) : 0;
        bytes += isNewClient ? ClientPrefixBytes + Encoding.UTF8.GetByteCount(client.Name) + client.Address.Length : 0;
        if (!HasSpaceFor(requests, bytes))
        {
            return false;
        }

        if (isNewUser)
        {
            _writer.Number(Batch.UserMark);
            WriteText(_user = user);
        }

        if (isNewClient)
        {
            _client = client;
            _writer.Number(Batch.ClientMark);
            WriteText(client.Name);
            WriteText(client.Address);
        }

        return true;
    }

    private void Write(ReadOnlyMemory<byte> requests)
    {
        if (requests.Length <= MaxBufferedBytes)
        {
            _writer.Bytes(requests.Span);
            return;
        }

        _large.Add((_writer.Count, requests));
        _largeBytes += requests.Length;
    }

    private byte[] CompleteWithLarge()
    {
        // The log keeps an entry for seconds, so the garbage collector would move it twice. A larger entry is not pinned,
        // because the heap of pinned objects is never compacted, not even if memory is short.
        int length = _writer.Count + _largeBytes;
        byte[] payload = length <= DefaultMaxBytes ? LargeArray.AllocatePinned(length) : LargeArray.Allocate(length);
        ReadOnlySpan<byte> small = _writer.Written.Span;
        Span<byte> free = payload;
        int from = 0;
        foreach ((int at, ReadOnlyMemory<byte> large) in _large)
        {
            small[from..at].CopyTo(free);
            large.Span.CopyTo(free[(at - from)..]);
            free = free[(at - from + large.Length)..];
            from = at;
        }

        small[from..].CopyTo(free);
        _writer.Clear();
        _large.Clear();
        _largeBytes = 0;
        return payload;
    }

    private void WriteText(string text)
    {
        Span<byte> bytes = stackalloc byte[byte.MaxValue];
        _writer.ShortBytes(bytes[..Encoding.UTF8.GetBytes(text, bytes)]);
    }

    private bool HasSpaceFor(int requests, int bytes) =>
        Count + requests <= MaxRequests && (Count == 0 || _writer.Count + _largeBytes + bytes <= MaxBytes);
}
