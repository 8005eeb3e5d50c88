using static RaftMQ.Queues.Snapshots.SnapshotDecoder;

namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// Reads the four lists that describe the messages of one queue: groups, ready messages, held messages and origins. Each list is
/// sorted by position. The decoder never looks a message up in the queue, because the queue of a dry run stores nothing.
/// </summary>
internal sealed class MessageDecoder(EngineState state, Queue queue)
{
    private readonly PositionSet _all = new(state.Memory);
    private readonly PositionSet _withGroup = new(state.Memory);
    private readonly PositionSet _withOrigin = new(state.Memory);
    private MessageDelta _ready;
    private MessageDelta _held;
    private ulong _holder;
    private long _untilMs;
    private ulong _lastWithGroup;
    private ulong _lastWithOrigin;
    private Origin? _origin;

    public delegate void ReadRecord(ref PayloadReader reader);

    public void ReadGroup(ref PayloadReader reader)
    {
        _lastWithGroup += (ulong)reader.SignedNumber();
        Require(_withGroup.TryAdd(_lastWithGroup), "a message has two groups");
        queue.Messages.AddGroup(_lastWithGroup, new GroupMember(reader.UInt64()));
    }

    public void ReadReady(ref PayloadReader reader)
    {
        Message message = ReadMessage(ref _ready, ref reader, out ulong position);
        queue.Messages.AddReady(position, message);
    }

    public void ReadHeld(ref PayloadReader reader)
    {
        Message message = ReadMessage(ref _held, ref reader, out ulong position);
        _holder += (ulong)reader.SignedNumber();
        _untilMs += reader.SignedNumber();
        Require(_holder != Holder.Blocked || _withGroup.Contains(position), "a group is missing");
        queue.Messages.AddHeld(position, message, _holder, _untilMs);
        if (queue is { IsDeleted: false, Role: not QueueRole.Trash } && state.Consumers.Find(_holder) is { } consumer)
        {
            consumer.Held++;
            consumer.ProgressAtMs = state.NowMs;
            consumer.HoldsAlone = message.IsAlone;
        }
    }

    public void ReadOrigin(ref PayloadReader reader)
    {
        ulong position = _lastWithOrigin + (ulong)reader.SignedNumber();
        Require(_origin is null || position > _lastWithOrigin, "an origin is there twice, or out of order");
        _lastWithOrigin = position;

        // A length of 0 means that the message shares the origin of the previous message.
        int length = (int)reader.Number(int.MaxValue);
        _origin = length > 0 ? Origin.Read(reader.Bytes(length)) : _origin;
        Require(_origin is not null && _withOrigin.Contains(position), "an origin belongs to no message");
        queue.Messages.AppendOrigin(position, _origin, beginsGroup: length > 0);
    }

    /// <summary>Call this after all ordinary messages.</summary>
    public void AddBlock(PackedMessages packed, ulong start, in Block block)
    {
        if (_all.MayContainAny(start, start + (ulong)packed.Positions))
        {
            for (ulong position = start; position < start + (ulong)packed.Positions; position++)
            {
                Require(!block.Has(start, position) || !_all.Contains(position), "a packed message is there twice");
            }
        }

        queue.Messages.AddBlock(packed, start, block);
    }

    private Message ReadMessage(ref MessageDelta delta, ref PayloadReader reader, out ulong position)
    {
        Message message = delta.Read(ref reader, out position);
        Require(reader.IsValid && message.Entry > 0 && message.Entry <= state.LastIndex, "a message is in no applied entry");
        Require(_all.TryAdd(position), "a message is there twice");
        if (message.HasOrigin)
        {
            _withOrigin.TryAdd(position);
        }

        queue.Messages.CountNew(message);
        return message;
    }

    /// <summary>One bit for each of 64 consecutive positions.</summary>
    internal readonly record struct Bitmap(ulong Bits) : IPageValue
    {
        public const int Positions = 64;

        public uint Bytes => 0;
    }

    /// <summary>A sparse bitmap. Consecutive positions take 2 bits each, and a lone position takes 16 bytes.</summary>
    private sealed class PositionSet(EngineMemory memory)
    {
        private readonly SortedPages<ulong, Bitmap> _bitmaps = new(memory.Bitmaps, seed: 0);

        public bool Contains(ulong position) =>
            _bitmaps.TryGet(position / Bitmap.Positions, out Bitmap bitmap) && (bitmap.Bits & BitOf(position)) != 0;

        public bool MayContainAny(ulong from, ulong below) =>
            _bitmaps.TryGetFrom(from / Bitmap.Positions, out ulong key, out _) && key * Bitmap.Positions < below;

        public bool TryAdd(ulong position)
        {
            ulong key = position / Bitmap.Positions;
            if (_bitmaps.TryGet(key, out Bitmap before))
            {
                _bitmaps.Replace(key, new Bitmap(before.Bits | BitOf(position)));
            }
            else
            {
                _bitmaps.Add(key, new Bitmap(BitOf(position)));
            }

            return (before.Bits & BitOf(position)) == 0;
        }

        private static ulong BitOf(ulong position) => 1UL << (int)(position % Bitmap.Positions);
    }
}
