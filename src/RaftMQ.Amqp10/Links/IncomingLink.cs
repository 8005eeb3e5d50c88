using RaftMQ.Connections.Reading;

namespace RaftMQ.Amqp10.Links;

/// <summary>A link on which the client sends. This class grants the credit, and joins the frames of each message.</summary>
internal abstract class IncomingLink(Amqp10Session session, Attach attach) : Link(session, attach)
{
    /// <summary>The delivery tag of the current message. The standard allows at most 32 bytes.</summary>
    private readonly byte[] _tag = new byte[32];
    private int _tagBytes;

    private readonly MessageBuffer _buffer = new(session.Connection.Memory);

    /// <summary>The deliveries that the client has begun, and the count at which its credit ends. Both may wrap.</summary>
    private uint _count = attach.InitialDeliveryCount, _limit = attach.InitialDeliveryCount;

    /// <summary>The first frame of the incomplete message, with the flags of its later frames; null between messages.</summary>
    private Transfer? _begun;
    private int _announcedBytes;

    /// <summary>Whether the incomplete message is too large, so that its frames are discarded.</summary>
    private bool _isTooLarge;

    /// <summary>
    /// The transaction of the incomplete message. The transaction cannot commit if that message is never completed.
    /// </summary>
    private LocalTransaction? _posting;

    /// <summary>The size that the link announces. A request to the broker may be as large as a method of AMQP 0-9-1.</summary>
    public virtual int MaxBodyBytes => Connection.Options.MaxFrameBytes;

    /// <summary>Whether the link gets no credit now.</summary>
    protected virtual bool IsPaused => false;

    /// <summary>The delivery tag of the current message; empty if the tag is too long.</summary>
    protected ReadOnlySpan<byte> Tag => _tag.AsSpan(0, _tagBytes);

    /// <summary>The size of an encoded message above which it is refused.</summary>
    protected virtual int MaxMessageBytes => MaxBodyBytes;

    private int Credit => Connection.Options.LinkCredit;

    private int RemainingCredit => Math.Max(0, (int)(_limit - _count));

    public override async ValueTask OnTransferAsync(Transfer transfer, ReadOnlyMemory<byte> payload)
    {
        Transfer first = _begun is { } begun ? Continue(begun, transfer) : Begin(transfer);
        if (transfer.IsAborted)
        {
            EndPosting();
            DropUnfinished();
            return;
        }

        if (_isTooLarge || payload.Length > MaxMessageBytes - _buffer.Length)
        {
            Discard(first, isLast: !transfer.HasMore);
            return;
        }

        if (transfer.HasMore || _buffer.Length > 0)
        {
            _buffer.Append(payload.Span);
        }

        if (transfer.HasMore)
        {
            _begun = first;

            // No frame tells the total size of a message. So announce twice the bytes received so far, because a large message
            // must wait for memory earlier than a small one.
            Announce(Math.Min(2 * _buffer.Length, MaxMessageBytes));
            return;
        }

        var delivery = new IncomingDelivery(first.DeliveryId!.Value, first.IsSettled);
        EndPosting();
        await ReceiveAsync(delivery, first.Transaction, _buffer.Length > 0 ? _buffer.Join() : payload);
        DropUnfinished();
    }

    public override ValueTask OnFlowAsync(Flow flow)
    {
        if (flow.WantsEcho)
        {
            new OutgoingFlow(Session, this).SendAtOnce();
        }

        return ValueTask.CompletedTask;
    }

    public override bool TryAdjustCredit()
    {
        if (RemainingCredit <= Credit / 2 && !IsPaused)
        {
            _limit = _count + (uint)Credit;
            new OutgoingFlow(Session, this).SendAtOnce();
        }

        return RemainingCredit > Credit / 2;
    }

    public override void WriteFlow(ValueWriter writer, OutgoingFlow flow)
    {
        base.WriteFlow(writer, flow);
        writer.UInt(_count);
        writer.UInt(_limit - _count);
    }

    public override LinkDetails DescribeLink() => DetailsOf(isIncoming: true, _count, (uint)RemainingCredit);

    public override void DropUnfinished()
    {
        _begun = null;
        _isTooLarge = false;
        _buffer.Clear();
        Announce(0);
    }

    public override void Dispose()
    {
        _buffer.Dispose();
        base.Dispose();
    }

    /// <summary>Executes a whole message.</summary>
    /// <param name="message">Valid only until this method returns, unless it is passed to <see cref="Keep"/>.</param>
    protected abstract ValueTask ReceiveAsync(IncomingDelivery delivery, ulong? transaction, ReadOnlyMemory<byte> message);

    /// <summary>Returns the message in memory that is valid until the task of <see cref="ReceiveAsync"/> has completed.</summary>
    protected ReadOnlyMemory<byte> Keep(ReadOnlyMemory<byte> message)
    {
        if (_buffer.Length == 0)
        {
            _buffer.Append(message.Span);
        }

        return _buffer.Join();
    }

    protected virtual Amqp10Exception TooLarge() =>
        new(Conditions.MessageSizeExceeded, $"a request is larger than the max size of {MaxBodyBytes} bytes");

    private static Transfer Continue(in Transfer first, in Transfer next) =>
        next.DeliveryId is null || next.DeliveryId == first.DeliveryId
            ? first with { IsSettled = first.IsSettled || next.IsSettled, Transaction = first.Transaction ?? next.Transaction }
            : throw new Amqp10Exception(
                Conditions.InvalidField, $"delivery {next.DeliveryId} begins before delivery {first.DeliveryId} is complete");

    /// <summary>Rejects a message that is too large, after its last frame. The link stays, because clients cache it.</summary>
    private void Discard(in Transfer first, bool isLast)
    {
        DropUnfinished();
        LocalTransaction? transaction = Connection.Transactions.Find(first.Transaction);
        if (first.IsSettled && transaction is null)
        {
            // Neither an outcome nor a refused commit could tell the client.
            throw TooLarge();
        }

        if (!isLast)
        {
            _begun = first;
            _isTooLarge = true;
            return;
        }

        Amqp10Exception error = TooLarge();
        transaction?.Fail(error.Message);
        EndPosting();
        Session.Results.Reject(new IncomingDelivery(first.DeliveryId!.Value, first.IsSettled), error);
        Connection.RecordError(ClientErrorReport.RequestRefused, error);
    }

    private Transfer Begin(in Transfer transfer)
    {
        _posting = Connection.Transactions.Find(transfer.Transaction);
        _posting?.CountIncomplete(1);
        if (transfer.DeliveryId is null)
        {
            throw Mandatory.Missing("delivery-id");
        }

        if (transfer.Format != 0 || transfer.Resumes)
        {
            throw Refusals.NotImplemented(
                transfer.Resumes ? Attachment.NoRecovery : $"the message format {transfer.Format} is not supported; use 0");
        }

        if (RemainingCredit == 0)
        {
            throw new Amqp10Exception(Conditions.TransferLimitExceeded, "the link has no credit; wait for a flow of the broker");
        }

        _tagBytes = transfer.Tag.TryCopyTo(_tag) ? transfer.Tag.Length : 0;
        _count++;
        if (RemainingCredit == Credit / 2)
        {
            Session.Adjust(this);
        }

        return transfer;
    }

    private void EndPosting()
    {
        _posting?.CountIncomplete(-1);
        _posting = null;
    }

    private void Announce(int bytes)
    {
        if (bytes != _announcedBytes)
        {
            Connection.Input.OnMessageEnded(_announcedBytes);
            Connection.Input.OnMessageBegun(_announcedBytes = bytes);
        }
    }
}
