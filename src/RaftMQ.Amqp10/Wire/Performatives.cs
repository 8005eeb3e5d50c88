namespace RaftMQ.Amqp10.Wire;

// The fields of a client's frames that the broker uses (AMQP 1.0, sections 2.7 and 3.5). A member of the type Value refers to
// the bytes of the frame.
internal readonly record struct Open(
    string ContainerId, string? Hostname, uint MaxFrameBytes, uint IdleTimeoutMs, Value Properties)
{
    public static Open Read(in Value performative)
    {
        performative.Validate();
        ValueReader fields = performative.Fields(Descriptor.Open);
        (string? container, string? hostname) = (fields.Next().ToText(), fields.Next().ToText());
        uint maxFrameBytes = fields.Next().ToUInt() ?? uint.MaxValue;
        fields.Skip(1);
        uint idleTimeoutMs = fields.Next().ToUInt() ?? 0;
        fields.Skip(4);
        return new Open(container ?? "", hostname, maxFrameBytes, idleTimeoutMs, fields.Next());
    }
}

internal readonly record struct Begin(uint NextOutgoingId, uint IncomingWindow)
{
    public static Begin Read(in Value performative)
    {
        ValueReader fields = performative.Fields(Descriptor.Begin);
        return fields.Next().IsNull
            ? new(Mandatory.Of(fields.Next(), "next-outgoing-id"), Mandatory.Of(fields.Next(), "incoming-window"))
            : throw new Amqp10Exception(Conditions.IllegalState, "a begin has a remote-channel, but the broker began no session");
    }
}

/// <param name="IsReceiver">Whether the client receives the messages of the link.</param>
/// <param name="SenderSettleMode">One of the <see cref="SettleModes"/>.</param>
/// <param name="SettlesSecond">Whether the receiver settles only after the sender has settled.</param>
/// <param name="Resumes">Whether the client names the unsettled deliveries of an earlier link.</param>
/// <param name="MaxMessageBytes">The largest message that the client accepts; 0 for any.</param>
internal sealed record Attach(
    Value Name, uint Handle, bool IsReceiver, byte SenderSettleMode, bool SettlesSecond, Value Source, Value Target, bool Resumes,
    uint InitialDeliveryCount, ulong MaxMessageBytes, Value Properties)
{
    public static Attach Read(in Value performative)
    {
        performative.Validate();
        ValueReader fields = performative.Fields(Descriptor.Attach);
        (Value name, uint handle) = (fields.Next(), Mandatory.Of(fields.Next(), "handle"));
        bool isReceiver = fields.Next().ToBoolean() ?? throw Mandatory.Missing("role");
        byte senderSettleMode = (byte)Math.Min(fields.Next().ToULong() ?? SettleModes.Mixed, SettleModes.Mixed);
        bool settlesSecond = fields.Next().ToULong() > 0;
        (Value source, Value target, bool resumes) = (fields.Next(), fields.Next(), fields.Next().Entries().HasNext);
        fields.Skip(1);
        (uint deliveryCount, ulong maxMessageBytes) = (fields.Next().ToUInt() ?? 0, fields.Next().ToULong() ?? 0);
        fields.Skip(2);
        return new Attach(
            name.IsText ? name : throw Mandatory.Missing("name"), handle, isReceiver, senderSettleMode, settlesSecond, source,
            target, resumes, deliveryCount, maxMessageBytes, fields.Next());
    }
}

internal static class SettleModes
{
    public const byte Unsettled = 0, Settled = 1, Mixed = 2;
}

/// <summary>A source or a target. The three properties that are not in the constructor are set only for a source.</summary>
internal readonly record struct Terminus(ReadOnlyMemory<byte> Address, bool IsDynamic, Value Capabilities)
{
    public Value DistributionMode { get; private init; }

    public Value Filters { get; private init; }

    public Value DefaultOutcome { get; private init; }

    public static Terminus Read(in Value value, Descriptor kind)
    {
        ValueReader fields = value.Fields(kind);
        ReadOnlyMemory<byte> address = fields.Next().ToBytes();
        fields.Skip(3);
        bool isDynamic = fields.Next().ToBoolean() ?? false;
        fields.Skip(1);
        if (kind == Descriptor.Target)
        {
            return new Terminus(address, isDynamic, fields.Next());
        }

        (Value mode, Value filters, Value outcome) = (fields.Next(), fields.Next(), fields.Next());
        fields.Skip(1);
        return new(address, isDynamic, fields.Next()) { DistributionMode = mode, Filters = filters, DefaultOutcome = outcome };
    }
}

/// <param name="Handle">Null if the frame concerns only the session. The later fields are those of the link.</param>
internal readonly record struct Flow(
    uint? NextIncomingId, uint IncomingWindow, uint? Handle, uint? DeliveryCount, uint? Credit, bool Drains, bool WantsEcho,
    bool HasTransaction)
{
    public static Flow Read(in Value performative)
    {
        ValueReader fields = performative.Fields(Descriptor.Flow);
        (uint? nextIncomingId, uint window) = (fields.Next().ToUInt(), Mandatory.Of(fields.Next(), "incoming-window"));
        fields.Skip(2);
        (uint? handle, uint? count, uint? credit) = (fields.Next().ToUInt(), fields.Next().ToUInt(), fields.Next().ToUInt());
        fields.Skip(1);
        (bool drains, bool wantsEcho) = (fields.Next().ToBoolean() ?? false, fields.Next().ToBoolean() ?? false);
        return new(nextIncomingId, window, handle, count, credit, drains, wantsEcho, !fields.Next().Find("txn-id"u8).IsNull);
    }
}

internal readonly record struct Transfer(
    uint Handle, uint? DeliveryId, uint Format, bool IsSettled, bool HasMore, ulong? Transaction, bool Resumes, bool IsAborted)
{
    /// <summary>The delivery tag. It refers to the bytes of the frame.</summary>
    public ReadOnlyMemory<byte> Tag { get; private init; }

    public static Transfer Read(in Value performative)
    {
        ValueReader fields = performative.Fields(Descriptor.Transfer);
        (uint handle, uint? id) = (Mandatory.Of(fields.Next(), "handle"), fields.Next().ToUInt());
        ReadOnlyMemory<byte> tag = fields.Next().Data;
        uint format = fields.Next().ToUInt() ?? 0;
        (bool isSettled, bool hasMore) = (fields.Next().ToBoolean() ?? false, fields.Next().ToBoolean() ?? false);
        fields.Skip(1);
        ulong? transaction = DeliveryState.Read(fields.Next()).Transaction;
        (bool resumes, bool isAborted) = (fields.Next().ToBoolean() ?? false, fields.Next().ToBoolean() ?? false);
        return new Transfer(handle, id, format, isSettled, hasMore, transaction, resumes, isAborted) { Tag = tag };
    }
}

/// <param name="IsReceiver">Whether the deliveries are those that the client has received.</param>
internal readonly record struct Disposition(bool IsReceiver, uint First, uint Last, bool IsSettled, DeliveryState State)
{
    public static Disposition Read(in Value performative)
    {
        ValueReader fields = performative.Fields(Descriptor.Disposition);
        bool isReceiver = fields.Next().ToBoolean() ?? throw Mandatory.Missing("role");
        uint first = Mandatory.Of(fields.Next(), "first");
        uint last = fields.Next().ToUInt() ?? first;
        return new Disposition(isReceiver, first, last, fields.Next().ToBoolean() ?? false, DeliveryState.Read(fields.Next()));
    }
}

/// <param name="Outcome">Null unless the state is an outcome, or a transactional state with an outcome.</param>
/// <param name="Transaction">The id of the transaction; 0 for an id that the broker cannot have made.</param>
internal readonly record struct DeliveryState(Value Outcome, ulong? Transaction)
{
    public static DeliveryState Read(in Value state)
    {
        if (state.Descriptor != Descriptor.TransactionalState)
        {
            return new DeliveryState(state.Descriptor == Descriptor.Received ? default : state, null);
        }

        ValueReader fields = state.Fields(Descriptor.TransactionalState);
        ulong id = TransactionOf(fields.Next());
        return new DeliveryState(fields.Next(), id);
    }

    public static ulong TransactionOf(in Value id) =>
        id.ToBytes().Length == sizeof(ulong) ? BinaryPrimitives.ReadUInt64BigEndian(id.Data.Span) : 0;

    public static void WriteTransaction(ValueWriter writer, ulong id)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, id);
        writer.Binary(bytes);
    }
}

internal static class Mandatory
{
    public static uint Of(in Value field, string name) => field.ToUInt() ?? throw Missing(name);

    public static Amqp10Exception Missing(string name) => new(Conditions.InvalidField, $"the mandatory field {name} is missing");
}
