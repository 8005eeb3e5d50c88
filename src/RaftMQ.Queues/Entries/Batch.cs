namespace RaftMQ.Queues.Entries;

/// <summary>
/// A log entry: format (1 byte), run (4), batch number within the run (8), requests. Each request is prefixed with its length. A
/// length of 0 is followed by the name of the user who sent the next requests, so a name is stored only where the user changes.
/// In the same way, a length of 1 is followed by the two texts of a <see cref="ClientLabel"/>. No request is that short.
/// All fixed-size numbers are little-endian.
/// </summary>
public readonly struct Batch
{
    /// <summary>
    /// The maximum number of batches of one run that are sent but not yet applied. When an entry is cut (stopped at its work
    /// limit), the engine skips the next <c>MaxInFlight</c> batch numbers, so that no batch in flight overtakes the requests that
    /// were not executed.
    /// </summary>
    public const int MaxInFlight = 64;

    internal const byte Format = 1;
    internal const int HeaderBytes = 13;
    internal const int UserMark = 0;
    internal const int ClientMark = 1;

    private readonly ReadOnlyMemory<byte> _payload;

    private Batch(ReadOnlyMemory<byte> payload, uint run, ulong number, int count) =>
        (_payload, Run, Number, Count) = (payload, run, number, count);

    /// <summary>The run that sent the batch; 0 for an entry that belongs to no run.</summary>
    public uint Run { get; }

    /// <summary>The sequence number of the batch in its run, from 1; 0 for an entry that belongs to no run.</summary>
    public ulong Number { get; }

    public int Count { get; }

    /// <summary>
    /// Reads a payload and validates every field. A leader does this before it appends a batch, so that all nodes can apply the
    /// batch.
    /// </summary>
    /// <returns>False if the payload is damaged, or has a format or operation that this program does not know.</returns>
    public static bool TryRead(ReadOnlyMemory<byte> payload, out Batch batch)
    {
        var reader = new PayloadReader(payload);
        bool isKnown = reader.Byte() == Format;
        (uint run, ulong number) = (reader.UInt32(), reader.UInt64());
        batch = new Batch(payload, run, number, 0);
        if (!isKnown || !reader.IsValid || (run == 0) != (number == 0))
        {
            return false;
        }

        int count = 0;
        var requests = new Enumerator(payload, isChecked: false);
        while (requests.MoveNext())
        {
            Request request = requests.Current;
            Placement placement = request.Type.Traits.Placement;
            bool isAllowed = run != 0 ? placement != Placement.Alone
                : placement != Placement.InRun && count == 0 && request.Key.IsEmpty;
            if (!isAllowed || ++count > BatchWriter.MaxRequests)
            {
                return false;
            }
        }

        batch = new Batch(payload, run, number, count);
        return requests.IsValid && count > 0;
    }

    /// <summary>Reads the run and the batch number of an entry that was validated before.</summary>
    public static (uint Run, ulong Number) ReadHeader(ReadOnlySpan<byte> payload) =>
        (BinaryPrimitives.ReadUInt32LittleEndian(payload[1..]),
        BinaryPrimitives.ReadUInt64LittleEndian(payload[(1 + sizeof(uint))..]));

    /// <summary>Reads the requests of an entry that was validated before.</summary>
    internal static Enumerator RequestsOf(ReadOnlyMemory<byte> payload) => new(payload, isChecked: true);

    public Enumerator GetEnumerator() => RequestsOf(_payload);

    /// <summary>
    /// The requests in order, each with the user who sent it. The name is empty for a node's own request. Reports, the trash and
    /// bindings keep the name; the result of a request never depends on it.
    /// </summary>
    public IEnumerable<(Request Request, Utf8Text User)> WithUsers()
    {
        Enumerator requests = GetEnumerator();
        while (requests.MoveNext())
        {
            yield return (requests.Current, requests.Sender.User);
        }
    }

    public struct Enumerator
    {
        private readonly ReadOnlyMemory<byte> _payload;
        private readonly bool _isChecked;
        private int _offset;
        private int _place;

        internal Enumerator(ReadOnlyMemory<byte> payload, bool isChecked, int start = HeaderBytes) =>
            (_payload, _isChecked, _offset) = (payload, isChecked, start);

        public Request Current { get; private set; }

        internal Sender Sender { get; private set; }

        /// <summary>Whether all requests up to now could be read.</summary>
        internal bool IsValid { get; private set; } = true;

        public bool MoveNext()
        {
            if (_offset == _payload.Length || !IsValid)
            {
                return false;
            }

            var reader = new PayloadReader(_payload, _offset);
            long length = reader.Number(int.MaxValue);
            if (length == UserMark)
            {
                Sender = Sender with { User = reader.Text() };
                length = reader.Number(int.MaxValue);
            }

            if (length == ClientMark)
            {
                Sender = Sender with { Client = reader.Text(), Address = reader.Text() };
                length = reader.Number(int.MaxValue);
            }

            int start = reader.Offset;
            IsValid = reader.IsValid && length <= _payload.Length - start;
            if (!IsValid)
            {
                return false;
            }

            _offset = start + (int)length;
            IsValid = Request.TryRead(_payload[.._offset], start, _place++, _isChecked, out Request request);
            Current = request;
            return IsValid;
        }
    }
}
