using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Brokers;

/// <summary>
/// The state that a client library keeps for an open channel. This class hides delivery tags from test programs and from recorded
/// events. Tags cannot be compared, because their order is random if two queues deliver to one channel in one step.
/// </summary>
internal sealed class ClientChannel(AmqpSocket socket, int number)
{
    /// <summary>The flag of a confirm for a publish that the broker must have refused or ignored.</summary>
    public const string AfterError = "after-error";

    private readonly List<Delivery> _unsettled = [];
    private readonly List<Delivery> _settledInTransaction = [];
    private readonly SortedSet<long> _unconfirmed = [];

    /// <summary>
    /// For each consumer tag, whether the consumer uses manual acknowledgements. The empty tag stands for the last
    /// <c>basic.get</c>.
    /// </summary>
    private readonly Dictionary<string, bool> _acknowledges = [];

    /// <summary>The requests that have no reply yet, oldest first.</summary>
    private readonly Queue<Method> _requests = [];
    private long _lastTag;
    private long? _lastPublish;

    /// <summary>The last publish before a step with the flag <c>refused</c>. No later publish may be confirmed.</summary>
    private long? _lastPublishBeforeError;
    private bool _isTransactional;

    public AmqpSocket Socket => socket;

    public int Number => number;

    /// <summary>Whether the channel waits for a reply.</summary>
    public bool IsWaiting => _requests.Count > 0;

    public Method? LastReply { get; private set; }

    /// <summary>
    /// Sends a step. In an ack, nack or reject, the field <c>pick</c> selects one of the unacknowledged messages. Such a step is
    /// skipped if there is no unacknowledged message.
    /// </summary>
    public void Send(Method step)
    {
        _lastPublishBeforeError ??= step.Fields.Flag("refused") ? _lastPublish : null;
        switch (step.Name)
        {
            case "basic.publish":
                socket.Send(number, step.Name, step.Fields);
                _unconfirmed.UnionWith(++_lastPublish is { } sequence ? [sequence] : []);
                return;
            case "basic.ack" or "basic.nack" or "basic.reject":
                Settle(step);
                return;
            case "basic.recover":
                _unsettled.Clear();
                break;
            case "confirm.select":
                _lastPublish ??= 0;
                break;
            case "tx.select":
                _isTransactional = true;
                break;
        }

        _requests.Enqueue(step);
        socket.Send(number, step.Name, step.Fields);
    }

    /// <summary>Handles a method from the broker.</summary>
    /// <param name="step">The index of the current step.</param>
    /// <returns>The events that a client sees, without details that may differ between two correct brokers.</returns>
    public IEnumerable<Method> Receive(Method method, int step)
    {
        if (method.Name is "basic.ack" or "basic.nack")
        {
            return Confirm(method);
        }

        if (method.Name is not ("basic.deliver" or "basic.return" or "basic.cancel"))
        {
            OnReply(method);
        }

        Table fields = method.Fields.Without("reply-text", "class", "method", "delivery-tag");
        if (method.IsDelivery)
        {
            (string consumer, long tag) = (fields.Text("consumer-tag"), method.Fields.Integer("delivery-tag"));
            fields = _acknowledges.TryGetValue(consumer, out bool acknowledges) ? fields : fields.With("unknown-consumer", true);
            fields = tag == ++_lastTag ? fields : fields.With("tag-out-of-order", true);
            _unsettled.AddRange(acknowledges ? [new Delivery(step, consumer, tag)] : []);
        }

        // A broker must send basic.return before it confirms the returned message. Mark a return that comes too late.
        bool isLate = method.Name == "basic.return" && _lastPublish is not null && _unconfirmed.Count == 0;
        return [method.With(isLate ? fields.With("after-confirm", true) : fields)];
    }

    private void OnReply(Method reply)
    {
        _requests.TryDequeue(out Method? request);
        switch (reply.Name)
        {
            case "tx.commit-ok" or "tx.rollback-ok":
                _unsettled.AddRange(reply.Name == "tx.rollback-ok" ? _settledInTransaction : []);
                _settledInTransaction.Clear();
                break;
            case "basic.consume-ok" or "basic.get-ok":
                _acknowledges[reply.Fields.Text("consumer-tag")] = request?.Fields.Flag("no-ack") == false;
                break;
        }

        LastReply = reply;
    }

    /// <summary>Splits a confirm into one event for each message, because brokers may group their confirms differently.</summary>
    private Method[] Confirm(Method confirm)
    {
        long last = confirm.Fields.Integer("delivery-tag");
        long[] confirmed = confirm.Fields.Flag("multiple") ? [.. _unconfirmed.Where(each => each < last), last] : [last];
        Table marks = [];
        if (confirm.Name == "basic.ack" && last > _lastPublishBeforeError)
        {
            marks[AfterError] = true;
        }

        // RabbitMQ sets the flag in every nack, but in an ack only if several messages wait for their confirms.
        if (confirm.Name == "basic.ack" && confirm.Fields.Flag("multiple") && _unconfirmed.Count == 1)
        {
            marks["needless-multiple"] = true;
        }

        _unconfirmed.ExceptWith(confirmed);
        return [.. confirmed.Select(sequence => confirm.With(marks.With("publish", sequence)))];
    }

    private void Settle(Method step)
    {
        bool isMultiple = step.Fields.Flag("multiple") && step.Name != "basic.reject";
        long tag = step.Fields.Integer("delivery-tag");
        if (step.Fields.ContainsKey("pick"))
        {
            if (_unsettled.Count == 0)
            {
                return;
            }

            Delivery picked = _unsettled.OrderBy(each => each.Step).ThenBy(each => each.Consumer, StringComparer.Ordinal)
                .ThenBy(each => each.Tag).ElementAt((_unsettled.Count + (int)step.Fields.Integer("pick")) % _unsettled.Count);
            List<Delivery> together = _unsettled.FindAll(each => each.Step == picked.Step);
            bool isMixed = together.Exists(each => each.Consumer != picked.Consumer);
            tag = isMultiple && isMixed ? together.Max(each => each.Tag) : picked.Tag;
        }

        bool IsSettled(Delivery each) => each.Tag == tag || (isMultiple && (each.Tag < tag || tag == 0));
        _settledInTransaction.AddRange(_isTransactional ? _unsettled.Where(IsSettled) : []);
        _unsettled.RemoveAll(IsSettled);
        socket.Send(number, step.Name, step.Fields.With("delivery-tag", tag));
    }

    private sealed record Delivery(int Step, string Consumer, long Tag);
}
