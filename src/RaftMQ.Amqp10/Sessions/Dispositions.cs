using RaftMQ.Queues.Limits;

namespace RaftMQ.Amqp10.Sessions;

/// <summary>
/// Settles the messages that a client has received (AMQP 1.0, sections 2.7.6 and 3.4). A delivery id is the delivery tag of
/// <see cref="UnsettledMessages"/> minus one, in 32 bits. A disposition for an unknown delivery is ignored, as in RabbitMQ.
/// </summary>
internal sealed class Dispositions(Amqp10Session session) : IDisposable
{
    private const long IdCount = 1L << 32;

    /// <summary>The memory of an entry in a list that grows by doubling.</summary>
    private const int ReplyBytes = 32;

    /// <summary>A reply repeats the client's outcome up to this size, so that it fits into the smallest frame.</summary>
    private const int MaxRepeatedBytes = 400;

    private readonly Reservation _memory = session.Connection.Memory.Reserve(MemoryUse.Buffered);

    /// <summary>The ranges with an outcome that the client leaves to the broker to settle; null for none.</summary>
    private List<(uint First, uint Last, byte[] Outcome)>? _replies;

    /// <summary>The highest tag of a delivery that has returned to its queue because its link has ended; 0 for none.</summary>
    private long _lastTakenBack;

    public bool AwaitReplies => _replies is not null;

    public static uint IdOf(ulong tag) => (uint)(tag - 1);

    /// <summary>Reads an outcome of the standard; null if the client has sent none.</summary>
    public static Outcome? OutcomeOf(in Value outcome)
    {
        ValueReader modified = outcome.Descriptor == Descriptor.Modified ? outcome.Items() : default;
        (bool hasFailed, bool isUndeliverable) = (modified.Next().ToBoolean() == true, modified.Next().ToBoolean() == true);
        return outcome.Descriptor switch
        {
            _ when outcome.IsNull => null,
            Descriptor.Accepted => Outcome.Accepted,
            Descriptor.Released => Outcome.Released,
            Descriptor.Rejected => Outcome.Rejected,
            Descriptor.Modified when isUndeliverable => Outcome.Undeliverable,
            Descriptor.Modified => hasFailed ? Outcome.Failed : Outcome.Released,
            _ => throw new Amqp10Exception(
                Conditions.InvalidField, "the outcome is not known; use accepted, released, modified or rejected"),
        };
    }

    public static void Write(ValueWriter writer, Outcome outcome)
    {
        if (outcome == Outcome.Failed)
        {
            writer.BeginFields(Descriptor.Modified);
            writer.Boolean(true);
            writer.End();
            return;
        }

        writer.Empty(outcome switch
        {
            Outcome.Accepted => Descriptor.Accepted,
            Outcome.Rejected or Outcome.Undeliverable => Descriptor.Rejected,
            _ => Descriptor.Released,
        });
    }

    /// <summary>Copies what a disposition asks for. Returns null if it changes nothing at the broker.</summary>
    public Settlement? Read(in Disposition disposition)
    {
        if (disposition.Last < disposition.First && disposition.Last - disposition.First > int.MaxValue)
        {
            // As a range that wraps around, it would settle nearly all messages.
            throw new Amqp10Exception(
                Conditions.InvalidField, $"a disposition has first {disposition.First} after last {disposition.Last}");
        }

        Outcome? outcome = disposition.IsReceiver ? OutcomeOf(disposition.State.Outcome) : null;
        return !disposition.IsReceiver || (outcome is null && !disposition.IsSettled) ? null
            : new Settlement(disposition with { State = default }, outcome, disposition.State.Transaction)
            {
                Details = outcome is null or Outcome.Accepted ? null : DetailsOf(disposition.State.Outcome, outcome.Value),
                Repeated = disposition is { IsSettled: false, State.Outcome.Encoded: { Length: <= MaxRepeatedBytes } encoded }
                    ? encoded.ToArray() : [],
            };
    }

    public void OnTakenBack(in UnsettledMessage message) => _lastTakenBack = Math.Max(_lastTakenBack, (long)message.Tag);

    public void Execute(Settlement? read)
    {
        if (read is not { Frame: var frame } settlement)
        {
            return;
        }

        // An unknown transaction ends the session, which returns the messages that are in the table of unsettled messages. So
        // look up the transaction before the messages are taken out of that table.
        LocalTransaction? transaction = settlement.Transaction is { } id ? session.Connection.Transactions.Require(id) : null;
        if (transaction is null && frame.First == frame.Last)
        {
            if (session.Unsettled.Take((ulong)Math.Max(0, TagOf(frame.First))) is { } only)
            {
                ConsumerLink? link = settlement.Outcome == Outcome.Accepted ? null : session.FindConsumer(only.Consumer);
                session.Publisher.Settle(only.Receipt, ToSettleOutcome(link, only, settlement), settlement.Details);
            }
        }
        else
        {
            List<UnsettledMessage> messages = Take(frame.First, frame.Last);
            if (messages.Count <= frame.Last - frame.First && _lastTakenBack > 0 && TagOf(frame.First) <= _lastTakenBack)
            {
                // Otherwise a worker that has missed its timeout would commit its result, and the input would be delivered again.
                transaction?.Fail("a message of the transaction has returned to its queue, because its link has ended");
            }

            Settle(messages, settlement, transaction);
        }

        if (transaction is null && !frame.IsSettled)
        {
            (_replies ??= []).Add((frame.First, frame.Last, settlement.Repeated));
            _memory.Add(ReplyBytes + settlement.Repeated.Length);
        }
    }

    /// <summary>Settles the deliveries for which the client waits, when their outcomes are committed.</summary>
    public async ValueTask ReplyAfterAsync(ValueTask submitted)
    {
        await submitted;
        if (_replies is { } replies)
        {
            _replies = null;
            bool isFlushed = await session.FlushAsync() && await session.Settlements.WaitForRetriesAsync(maxLeft: 0);
            _memory.Resize(0);

            // If an earlier publish has closed the connection, the messages have returned instead.
            if (isFlushed && !session.HasStopped && !session.IsEnding)
            {
                replies.ForEach(each => Send(isReceiver: false, each.First, each.Last, writer =>
                writer.Copy(each.Outcome.Length == 0 ? default : Value.Read(each.Outcome))));
            }
        }
    }

    /// <summary>Settles a range of deliveries.</summary>
    /// <param name="isReceiver">Whether the broker has received the deliveries.</param>
    public void Send(bool isReceiver, uint first, uint last, Action<ValueWriter> writeState) =>
        session.Send(Descriptor.Disposition, writer =>
        {
            writer.Boolean(isReceiver);
            writer.UInt(first);
            writer.UInt(last == first ? null : last);
            writer.Boolean(true);
            writeState(writer);
        });

    public void Dispose()
    {
        _replies = null;
        _memory.Dispose();
    }

    /// <summary>The annotations of <c>modified</c> and the error of <c>rejected</c> become notes on the message.</summary>
    private SettleDetails? DetailsOf(in Value state, Outcome outcome)
    {
        state.Validate();
        ValueReader fields = state.Items();
        if (state.Descriptor == Descriptor.Rejected)
        {
            return NotesOf(fields.Next()) is { IsEmpty: false } error ? new SettleDetails(null, error) : null;
        }

        fields.Skip(2);
        Value annotations = fields.Next();
        if (!annotations.Entries().HasNext)
        {
            return null;
        }

        List<Field> notes = [.. FieldTables.FromMap(annotations)];
        long? dateMs = annotations.Find(Encoding.ASCII.GetBytes(NewMessage.DeliveryTimeHeader)).ToLong();
        if (dateMs is null || outcome == Outcome.Undeliverable)
        {
            return TypedNotes.Add(new SettleDetails(null, FieldTable.Join(notes)), annotations);
        }

        long nowMs = session.Connection.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        notes.RemoveAll(note => Ascii.Equals(note.Name.Span, NewMessage.DeliveryTimeHeader));
        return dateMs <= nowMs + EngineLimits.MaxDelayMs
            ? TypedNotes.Add(new SettleDetails(Math.Max(dateMs.Value, nowMs) - nowMs, FieldTable.Join(notes)), annotations)
            : throw new Amqp10Exception(
                Conditions.InvalidField, $"{NewMessage.DeliveryTimeHeader} is more than ten years from now; use milliseconds");
    }

    private static FieldTable NotesOf(in Value error)
    {
        ValueReader fields = error.Fields(Descriptor.Error);
        KeyValuePair<string, object?>[] own =
            [new("x-exception-type", fields.Next().ToText()), new("x-exception-message", fields.Next().ToText())];
        return FieldTable.Join(
            [.. FieldTable.Of(own.Where(each => each.Value is not null)), .. FieldTables.FromMap(fields.Next())]);
    }

    /// <summary>The latest tag with this id. It is 0 or less if no delivery has had the id.</summary>
    private long TagOf(uint id)
    {
        ulong last = session.Unsettled.LastTag;
        return (long)last - (IdOf(last) - id);
    }

    /// <summary>A range may wrap around, and may reach beyond the last delivery. It then goes on with the oldest ids.</summary>
    private List<UnsettledMessage> Take(uint first, uint last)
    {
        long from = TagOf(first);
        long to = from + (last - first);
        return to <= IdCount ? TakeTags(from, to) : [.. TakeTags(from - IdCount, to - IdCount), .. TakeTags(from, to)];

        List<UnsettledMessage> TakeTags(long low, long high) =>
            high < 1 ? [] : session.Unsettled.TakeRange((ulong)Math.Max(1, low), (ulong)high);
    }

    private void Settle(List<UnsettledMessage> messages, Settlement settlement, LocalTransaction? transaction)
    {
        // This is the usual range, and its outcome does not depend on the link.
        if (transaction is null && settlement.Outcome == Outcome.Accepted)
        {
            foreach (UnsettledMessage message in messages)
            {
                session.Publisher.Settle(message.Receipt, SettleOutcome.Accept, settlement.Details);
            }

            return;
        }

        foreach (IGrouping<uint, UnsettledMessage> ofLink in messages.GroupBy(message => message.Consumer))
        {
            ConsumerLink? link = session.FindConsumer(ofLink.Key);
            if (transaction is null)
            {
                foreach (UnsettledMessage message in ofLink)
                {
                    session.Publisher.Settle(message.Receipt, ToSettleOutcome(link, message, settlement), settlement.Details);
                }

                continue;
            }

            foreach (IGrouping<SettleOutcome, UnsettledMessage> same
                in ofLink.GroupBy(each => ToSettleOutcome(link, each, settlement)))
            {
                List<UnsettledMessage> settled = [.. same];
                transaction.Settle(session, same.Key, settled, settlement.Details, settlement.Frame.IsSettled);
                if (same.Key == SettleOutcome.Accept)
                {
                    link?.Groups?.Add(settled);
                }
            }
        }
    }

    private static SettleOutcome ToSettleOutcome(
        ConsumerLink? link, in UnsettledMessage message, in Settlement settlement) => settlement switch
        {
            { Outcome: Outcome.Accepted } => SettleOutcome.Accept,
            { Outcome: Outcome.Released, Details.DelayMs: not null } => SettleOutcome.Release,
            _ => link?.ToSettleOutcome(message, settlement.Outcome) ?? SettleOutcome.Release,
        };

    /// <param name="Frame">The disposition without its state.</param>
    /// <param name="Outcome">Null for the default outcome of the link.</param>
    public readonly record struct Settlement(Disposition Frame, Outcome? Outcome, ulong? Transaction)
    {
        public SettleDetails? Details { get; init; }

        /// <summary>The encoded outcome for the reply to an unsettled disposition; empty if the reply has none.</summary>
        public required byte[] Repeated { get; init; }
    }
}

/// <summary>What a client wants done with a message.</summary>
internal enum Outcome
{
    Accepted,

    /// <summary><c>released</c>, or <c>modified</c> without a flag.</summary>
    Released,

    /// <summary><c>modified</c> with <c>delivery-failed</c>.</summary>
    Failed,

    /// <summary><c>modified</c> with <c>undeliverable-here</c>.</summary>
    Undeliverable,

    Rejected,
}
