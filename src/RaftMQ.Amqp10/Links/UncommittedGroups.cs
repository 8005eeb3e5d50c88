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

    /// <summary>The most groups for which the link repeats its wish. So an idle transaction costs one request a second.</summary>
    private const int MaxRepeated = 1_000;

    /// <summary>The memory of a group in the two tables, which grow by doubling.</summary>
    private const int GroupBytes = 192;

    /// <summary>The last accepted message of each group. Only that message can be continued.</summary>
    private Dictionary<uint, UnsettledMessage> _last = [];

    /// <summary>The groups for whose last message the link has not asked yet.</summary>
    private HashSet<uint> _due = [];
    private bool _hasAsked;
    private long _repeatAtMs;

    public bool IsEmpty => _last.Count == 0;

    private Amqp10Session Session => link.Session;

    private long NowMs => Session.Connection.Clock.NowMs();

    public void Add(List<UnsettledMessage> messages)
    {
        _repeatAtMs = IsEmpty ? NowMs + RepeatMs : _repeatAtMs;
        int groupsBefore = _last.Count;
        foreach (UnsettledMessage message in messages)
        {
            if (message.Group != 0 && message.Tag > _last.GetValueOrDefault(message.Group).Tag)
            {
                _last[message.Group] = message;
                _due.Add(message.Group);
            }
        }

        link.Memory.Add((long)(_last.Count - groupsBefore) * GroupBytes);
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

        if (NowMs >= _repeatAtMs || (_due.Count > 0 && !Unsettled().Any()))
        {
            Continue();
        }

        return false;
    }

    public void Continue()
    {
        if (NowMs >= _repeatAtMs)
        {
            _repeatAtMs = NowMs + RepeatMs;
            _due.UnionWith(_last.Keys.TakeLast(MaxRepeated));
        }

        foreach (uint group in _due)
        {
            Session.Settlements.Add(_last[group].Receipt, SettleOutcome.Continue);
            _hasAsked = true;
        }

        _due.Clear();
        Session.Settlements.Send();
    }

    /// <summary>
    /// Takes back the messages that would overtake those of the transaction. Call this before those return. The client may have
    /// such a message in its buffer; a transaction that settles it cannot commit.
    /// </summary>
    public void OnRollback()
    {
        if (_hasAsked)
        {
            foreach (UnsettledMessage accepted in _last.Values)
            {
                Session.Settlements.Add(accepted.Receipt, SettleOutcome.Recall);
            }

            foreach (UnsettledMessage later in Unsettled().Where(FollowsAccepted).ToList())
            {
                Session.Unsettled.Take(later.Tag);
                Session.Dispositions.OnTakenBack(later);
                Session.Settlements.Add(later.Receipt, SettleOutcome.Release);
            }

            Session.Settlements.Send();
        }

        Clear();
    }

    public void Clear()
    {
        link.Memory.Release((long)_last.Count * GroupBytes);
        _last = [];
        _due = [];
        _hasAsked = false;
    }

    private bool FollowsAccepted(UnsettledMessage message) =>
        _last.TryGetValue(message.Group, out UnsettledMessage accepted) && message.Tag > accepted.Tag;

    private IEnumerable<UnsettledMessage> Unsettled() => Session.Unsettled.All.Where(message => message.Consumer == link.Id);
}
