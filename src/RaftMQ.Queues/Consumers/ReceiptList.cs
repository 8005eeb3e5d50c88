namespace RaftMQ.Queues.Consumers;

/// <summary>
/// Receipts in their encoded form, so that reading a settle request allocates nothing. Each position is stored as the difference
/// from the previous position: 2 to 4 bytes per receipt if the receipts are in order.
/// </summary>
public readonly struct ReceiptList
{
    public const int MaxReceipts = 10_000;

    private ReceiptList(ReadOnlyMemory<byte> encoded, int count) => (Encoded, Count) = (encoded, count);

    public int Count { get; }

    internal ReadOnlyMemory<byte> Encoded { get; }

    /// <summary>Encodes receipts. A receipt may occur twice; each occurrence gets its own result.</summary>
    /// <param name="receipts">1 to 10,000 receipts.</param>
    public static ReceiptList Of(params ReadOnlySpan<Receipt> receipts)
    {
        var writer = new PayloadWriter();
        ulong last = 0;
        foreach (Receipt receipt in receipts)
        {
            writer.SignedNumber((long)(receipt.Position - last));
            writer.Number(receipt.DeliveryCount);
            last = receipt.Position;
        }

        return new ReceiptList(writer.Written, receipts.Length);
    }

    public Enumerator GetEnumerator() => new(this);

    internal static ReceiptList Read(ref PayloadReader reader)
    {
        int count = (int)reader.Number(MaxReceipts);
        reader.Require(count > 0);
        int start = reader.Offset;
        for (int i = 0; i < count && reader.IsValid; i++)
        {
            reader.SignedNumber();
            reader.Require(reader.Number(Message.MaxDeliveryCount) > 0);
        }

        return new ReceiptList(reader.Since(start), count);
    }

    public ref struct Enumerator
    {
        private PayloadReader _reader;
        private int _left;

        internal Enumerator(ReceiptList list)
        {
            _reader = new PayloadReader(list.Encoded);
            _left = list.Count;
        }

        public Receipt Current { get; private set; }

        public bool MoveNext()
        {
            if (_left == 0)
            {
                return false;
            }

            _left--;
            ulong position = Current.Position + (ulong)_reader.SignedNumber();
            Current = new Receipt(position, (int)_reader.Number(Message.MaxDeliveryCount));
            return true;
        }
    }
}
