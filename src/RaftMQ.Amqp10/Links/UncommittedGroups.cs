using RaftMQ.Node;

namespace RaftMQ.Amqp10.Links;

/// <summary>
/// The messages that a link has accepted in an open transaction, in a queue with groups. They still block their groups, so a
/// consumer that reads several messages before it commits would wait for itself. The link therefore asks for the next message of
/// each group (src/RaftMQ.Queues/README.md#groups).
/// </summary>
internal sealed class UncommittedGroups(ConsumerLink link)
{
    /// <summary>The engine does not remember the wish, so the link repeats it for messages that are published later.</summary>
    private const int RepeatMs = 1_000;

    /// <summary>The memory of an entry in a list that grows by doubling.</summary>
    private const int ReceiptBytes = 48;

    private List<DeliveryReceipt> _accepted = [];

    /// <summary>For how many of <see cref="_accepted"/> the link has asked.</summary>
    private int _continued;
    private long _repeatAtMs;

    public bool IsEmpty => _accepted.Count == 0;

    private Amqp10Session Session => link.Session;

    private long NowMs => Session.Connection.Clock.NowMs();

    public void Add(List<UnsettledMessage> messages)
    {
        _repeatAtMs = IsEmpty ? NowMs + RepeatMs : _repeatAtMs;
        link.Memory.Add((long)messages.Count * ReceiptBytes);
        _accepted.AddRange(messages.Select(message => message.Receipt));
        Session.AdjustLater(link);
    }

    /// <summary>Asks for the next messages if the client has run out of work, and otherwise once a second.</summary>
    /// <returns>False if the link must call this method again later.</returns>
    public bool TryContinue(bool hasCredit)
    {
        if (IsEmpty || !hasCredit)
        {
            return true;
        }

        if (NowMs >= _repeatAtMs)
        {
            ContinueAll();
        }
        else if (Session.Unsettled.Count == 0)
        {
            Send(SettleOutcome.Continue, from: _continued);
        }

        return false;
    }

    public void ContinueAll()
    {
        _repeatAtMs = NowMs + RepeatMs;
        Send(SettleOutcome.Continue, from: 0);
    }

    /// <summary>Takes back the messages that would overtake those of the transaction. Call this before those return.</summary>
    public void OnRollback()
    {
        if (_continued > 0)
        {
            Send(SettleOutcome.Recall, from: 0);
        }

        Clear();
    }

    public void Clear()
    {
        link.Memory.Release((long)_accepted.Count * ReceiptBytes);
        _accepted = [];
        _continued = 0;
    }

    private void Send(SettleOutcome outcome, int from)
    {
        if (from < _accepted.Count)
        {
            _accepted[from..].ForEach(receipt => Session.Settlements.Add(receipt, outcome));
            Session.Settlements.Send();
            _continued = _accepted.Count;
        }
    }
}
